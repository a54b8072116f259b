# Generated again when a source that it hashes changes. A library, so that a unity build compiles nothing else again.
source_id = static_library('source_id', include_directories: root,
  sources: custom_target('source_id.cc', output: 'source_id.cc', depfile: 'source_id.d',
    command: [files('source-id'), '@OUTPUT@', '@DEPFILE@']))
# Rewritten only when the commit changes. With --git-dir, an archive inside another repository does not get its commit.
version = static_library('version', include_directories: root,
  sources: vcs_tag(input: 'version.cc.in', output: 'version.cc', fallback: 'unknown',
    command: ['git', '--git-dir', meson.project_source_root() / '.git', 'rev-parse', '--short=12', 'HEAD']))
# Optimising CLI11 takes long, and it runs only once. So the files that include it are libraries without optimisation.
# They are linked last: of several copies of an inline function the linker takes the first.
run_once = ['optimization=0']
usage = static_library('usage', 'help.cc', 'spelling.cc', dependencies: core, override_options: run_once)
sim_options = static_library('sim_options', 'vesper-sim/explore.cc', 'vesper-sim/main.cc',
  dependencies: [sim, cli11, rapidjson], override_options: run_once)
vesperctl_options = static_library('vesperctl_options', 'vesperctl/main.cc',
  dependencies: [net, cli11], override_options: run_once)
vesperd_options = static_library('vesperd_options', 'vesperd/options.cc', 'vesperd/settings.cc',
  dependencies: [net, cli11], override_options: run_once)
etcd_start = static_library('etcd_start', 'vesperd/etcd/adapter.cc', 'vesperd/etcd/flags.cc',
  'vesperd/etcd/invocation.cc', 'vesperd/etcd/security.cc', 'vesperd/etcd/values.cc', 'vesperd/etcd/yaml_file.cc',
  dependencies: [net, openssl, rapidjson, yaml], link_with: usage, override_options: run_once)

# jemalloc is faster than glibc's allocator, and returns freed memory to the system without stopping a node.
# Sanitizers bring their own allocator.
allocator = []
sim_allocator = []
if get_option('b_sanitize') == 'none'
  jemalloc = cpp.find_library('jemalloc')
  allocator = declare_dependency(sources: 'vesperd/allocator.cc', dependencies: jemalloc)
  sim_allocator = declare_dependency(sources: 'vesper-sim/allocator.cc', dependencies: jemalloc)
endif

vesper_sim = executable('vesper-sim',
  'vesper-sim/bench.cc', 'vesper-sim/check.cc', 'vesper-sim/hunt.cc', 'vesper-sim/jobs.cc',
  'vesper-sim/junit.cc', 'vesper-sim/merge.cc', 'vesper-sim/picture.cc', 'vesper-sim/plan.cc',
  'vesper-sim/matrix.cc', 'vesper-sim/replay.cc', 'vesper-sim/report.cc',
  'vesper-sim/result.cc', 'vesper-sim/run.cc', 'vesper-sim/shard.cc', 'vesper-sim/shard_file.cc',
  'vesper-sim/shrink.cc', 'vesper-sim/trail.cc', 'vesper-sim/verify.cc', 'vesper-sim/watch.cc',
  'vesper-sim/words.cc',
  link_whole: [core_lib, sim_lib, sim_options], link_with: [source_id, usage, version],
  include_directories: root, dependencies: [sim_allocator, sim, rapidjson], install: true)
# playground/build compiles it to WebAssembly. This build only checks that it still fits the simulator.
static_library('playground', 'playground/simulator.cc', dependencies: [sim, rapidjson])
vesperctl = executable('vesperctl',
  'vesperctl/api.cc', 'vesperctl/backup.cc', 'vesperctl/bench.cc', 'vesperctl/cluster.cc',
  'vesperctl/cluster_client.cc', 'vesperctl/member.cc', 'vesperctl/move_leader.cc',
  'vesperctl/new_cluster.cc', 'vesperctl/operator.cc', 'vesperctl/part_file.cc', 'vesperctl/ports.cc',
  'vesperctl/recover.cc', 'vesperctl/request.cc', 'vesperctl/status.cc', 'vesperctl/wal.cc',
  'vesperctl/keys.cc', 'vesperctl/raise_version.cc', 'vesperctl/watchdog.cc', 'vesperctl/words.cc',
  'vesperctl/backup_file.cc', 'vesperctl/export.cc', 'vesperctl/restore.cc',
  'vesperctl/doctor.cc', 'vesperctl/doctor_cluster.cc', 'vesperctl/doctor_directory.cc',
  'vesperctl/certs.cc', 'vesperctl/credentials.cc', 'vesperctl/grpc_client.cc', 'vesperctl/import.cc', 'vesperctl/import_leases.cc',
  'vesperctl/import_users.cc', 'vesperctl/endpoints.cc',
  link_whole: [core_lib, net_lib, vesperctl_options], link_with: [usage, version],
  dependencies: [net, httplib, openssl, nghttp2, rapidjson], install: true)
vesperd = executable('vesperd',
  'vesperd/config_file.cc', 'vesperd/etcd_restore.cc', 'vesperd/etcd_wal.cc', 'vesperd/foreign_directory.cc',
  'vesperd/loop_watchdog.cc', 'vesperd/port.cc',
  'vesperd/main.cc', 'vesperd/memory_limit.cc', 'vesperd/secret.cc', 'vesperd/start.cc', 'vesperd/stop.cc',
  link_whole: [core_lib, net_lib, vesperd_options], link_with: [etcd_start, source_id, usage, version],
  dependencies: [allocator, net, httplib, openssl, rapidjson, systemd], install: true)
subdir('property')
subdir('packaging')

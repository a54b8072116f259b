# Generated again when a source that it hashes changes. A library, so that a unity build compiles nothing else again.
source_id = static_library('source_id', include_directories: root,
  sources: custom_target('source_id.cc', output: 'source_id.cc', depfile: 'source_id.d',
    command: [files('source-id'), '@OUTPUT@', '@DEPFILE@']))
# Rewritten only when the output of commit-id changes.
version = static_library('version', include_directories: root,
  sources: vcs_tag(input: 'version.cc.in', output: 'version.cc', fallback: 'unknown',
    command: [meson.current_source_dir() / 'commit-id']))
# What several programs share: help and errors, the limits of a cgroup, the checks of a data directory, and etcd's flags.
shared = static_library('vesper_shared',
  'cgroup.cc', 'help.cc', 'interrupt.cc', 'mount_table.cc', 'output_file.cc', 'plain_error.cc', 'quantity.cc',
  'spelling.cc', 'data_directory/directory_facts.cc', 'data_directory/etcd_restore.cc', 'data_directory/etcd_wal.cc',
  'data_directory/foreign_directory.cc', 'data_directory/mounts.cc', 'data_directory/user_files.cc',
  'etcd_flags/adapter.cc', 'etcd_flags/auth_token.cc', 'etcd_flags/flags.cc', 'etcd_flags/invocation.cc',
  'etcd_flags/security.cc', 'etcd_flags/values.cc', 'etcd_flags/yaml_file.cc',
  dependencies: [net, libmount, openssl, rapidjson, yaml], override_options: cold)

# jemalloc is faster than glibc's allocator, and returns freed memory to the system without stopping a node.
# Sanitizers bring their own allocator.
allocator = []
sim_allocator = []
if not is_sanitized
  allocator = declare_dependency(sources: 'vesperd/allocator.cc', dependencies: jemalloc)
  sim_allocator = declare_dependency(sources: 'vesper-sim/allocator.cc', dependencies: jemalloc)
endif

# vesper-sim finds the scenarios in data_dir once it is installed, and through this link in a build folder.
run_command('ln', '-sfnrT', meson.project_source_root() / 'scenarios', meson.project_build_root() / 'scenarios',
  check: false)
sim_commands = static_library('sim_commands',
  'vesper-sim/bench.cc', 'vesper-sim/catalog.cc', 'vesper-sim/check.cc', 'vesper-sim/clocks.cc',
  'vesper-sim/explore.cc', 'vesper-sim/files.cc', 'vesper-sim/interrupt.cc', 'vesper-sim/main.cc',
  'vesper-sim/progress.cc', 'vesper-sim/replay.cc', 'vesper-sim/run.cc', 'vesper-sim/scenario_files.cc',
  'vesper-sim/diff.cc', 'vesper-sim/variation.cc', 'vesper-sim/report/client_report.cc',
  'vesper-sim/trail.cc', 'vesper-sim/verify.cc', 'vesper-sim/watch.cc', 'vesper-sim/words.cc',
  'vesper-sim/hunt/failure_file.cc', 'vesper-sim/hunt/hunt.cc', 'vesper-sim/hunt/jobs.cc', 'vesper-sim/hunt/merge.cc',
  'vesper-sim/hunt/plan.cc', 'vesper-sim/hunt/shard.cc', 'vesper-sim/hunt/shard_file.cc',
  'vesper-sim/report/hunt_verdict.cc', 'vesper-sim/report/junit.cc', 'vesper-sim/report/matrix.cc',
  'vesper-sim/report/picture.cc', 'vesper-sim/report/report.cc', 'vesper-sim/report/result.cc',
  'vesper-sim/report/verdict_lines.cc', 'vesper-sim/shrink/shrink.cc', 'vesper-sim/shrink/turn_comments.cc',
  'vesper-sim/serve/account.cc', 'vesper-sim/serve/cluster_process.cc', 'vesper-sim/serve/control_socket.cc',
  'vesper-sim/serve/program.cc', 'vesper-sim/serve/reduce.cc', 'vesper-sim/serve/serve.cc',
  'vesper-sim/serve/failure_report.cc', 'vesper-sim/serve/progress_file.cc', 'vesper-sim/serve/search.cc',
  'vesper-sim/serve/causes.cc', 'vesper-sim/serve/copies.cc', 'vesper-sim/serve/pace.cc',
  'vesper-sim/serve/giving_up.cc', 'vesper-sim/serve/search_effort.cc', 'vesper-sim/serve/test_overlap.cc',
  'vesper-sim/serve/served_port.cc', 'vesper-sim/serve/stand_in.cc', 'vesper-sim/serve/trial.cc',
  'vesper-sim/serve/variables.cc',
  cpp_args: ['-DVESPER_BINDIR="@0@"'.format(get_option('prefix') / get_option('bindir')),
             '-DVESPER_DATADIR="@0@"'.format(get_option('prefix') / data_dir)],
  cpp_pch: 'pch/sim.h', dependencies: [sim, net, cli11, openssl, rapidjson], override_options: cold)
sim_real = static_library('sim_real',
  'vesper-sim/real/client_history.cc', 'vesper-sim/real/limits.cc', 'vesper-sim/real/messages.cc',
  'vesper-sim/real/node_calls.cc', 'vesper-sim/real/processes.cc', 'vesper-sim/real/proxy.cc',
  'vesper-sim/real/real_run.cc', 'vesper-sim/real/real_runner.cc', 'vesper-sim/real/real_world.cc',
  'vesper-sim/real/sampled_keys.cc', 'vesper-sim/real/sockets.cc', 'http_reply.cc',
  cpp_pch: 'pch/sim.h', dependencies: [sim, net, rapidjson], override_options: cold)
vesper_sim = executable('vesper-sim',
  'vesper-sim/serve/live.cc', 'vesper-sim/serve/live_replay.cc', 'vesper-sim/serve/member_socket.cc',
  'vesper-sim/serve/served_socket.cc',
  link_whole: [core_libs, sim_libs, sim_commands, sim_real],
  link_with: [shared, source_id, version],
  # Otherwise libfmt and libstdc++ would call cold copies of their own templates.
  # One flag for each: mold 1.10 never ends on a list.
  link_args: ['-Wl,--exclude-libs=libvesper_sim_cold.a', '-Wl,--exclude-libs=libsim_commands.a',
              '-Wl,--exclude-libs=libsim_real.a', '-Wl,--exclude-libs=libvesper_shared.a'],
  dependencies: [sim_allocator, sim, net, openssl, nghttp2], install: true)

vesperctl_commands = static_library('vesperctl_commands',
  'vesperctl/arguments/backup.cc', 'vesperctl/arguments/cluster.cc', 'vesperctl/arguments/keys.cc',
  'vesperctl/arguments/doctor.cc', 'vesperctl/backup/pipe.cc', 'vesperctl/backup/schedule.cc',
  'vesperctl/backup/series.cc', 'vesperctl/backup/next_steps.cc', 'vesperctl/backup/placement.cc',
  'vesperctl/doctor/dry_start.cc', 'vesperctl/doctor/check_maintenance.cc', 'vesperctl/doctor/check_members.cc',
  'vesperctl/backup/ancestry.cc', 'vesperctl/backup/replacement.cc',
  'vesperctl/doctor/check_elections.cc', 'vesperctl/doctor/check_forks.cc', 'vesperctl/doctor/check_replacements.cc',
  'vesperctl/doctor/check_resources.cc', 'vesperctl/steps.cc',
  'vesperctl/arguments/undo.cc', 'vesperctl/backup/backup.cc', 'vesperctl/cluster/certs.cc',
  'vesperctl/cluster/cluster.cc', 'vesperctl/client/credentials.cc', 'vesperctl/doctor/doctor.cc',
  'vesperctl/doctor/doctor_cluster.cc', 'vesperctl/doctor/doctor_directory.cc', 'vesperctl/client/endpoints.cc',
  'vesperctl/import/import_leases.cc', 'vesperctl/import/import_protection.cc',
  'vesperctl/import/import_users.cc', 'vesperctl/keys/keys.cc',
  'vesperctl/main.cc', 'vesperctl/cluster/member.cc', 'vesperctl/cluster/move_leader.cc',
  'vesperctl/cluster/printed_id.cc',
  'vesperctl/keys/quoted_words.cc', 'vesperctl/keys/standard_input.cc', 'vesperctl/keys/transaction_text.cc',
  'vesperctl/client/operator.cc',
  'vesperctl/client/address_queue.cc', 'vesperctl/client/dialer.cc', 'vesperctl/client/http_connection.cc',
  'vesperctl/client/own_cluster.cc', 'vesperctl/doctor/layout.cc', 'vesperctl/backup/part_file.cc', 'vesperctl/cluster/ports.cc',
  'vesperctl/cluster/init.cc',
  'vesperctl/cluster/raise_version.cc', 'vesperctl/backup/recover.cc', 'vesperctl/backup/restore.cc',
  'vesperctl/cluster/status.cc', 'vesperctl/keys/words.cc', 'vesperctl/keys/store_request.cc',
  'vesperctl/import/page_range.cc',
  dependencies: [net, cli11, httplib, openssl, rapidjson], override_options: cold)
# These files run for each request or key, so they are optimised.
vesperctl = executable('vesperctl',
  'vesperctl/client/api.cc', 'vesperctl/client/async_api.cc', 'vesperctl/backup/backup_file.cc',
  'vesperctl/bench/bench.cc', 'vesperctl/bench/bench_crew.cc', 'vesperctl/bench/bench_worker.cc',
  'vesperctl/client/cluster_client.cc', 'vesperctl/backup/export.cc', 'vesperctl/client/grpc_client.cc',
  'http_reply.cc', 'vesperctl/import/import.cc', 'vesperctl/backup/new_cluster.cc',
  'vesperctl/keys/request.cc', 'vesperctl/cluster/top.cc', 'vesperctl/backup/wal.cc', 'vesperctl/keys/range.cc',
  'vesperctl/undo/plan_file.cc', 'vesperctl/undo/history.cc', 'vesperctl/undo/output.cc', 'vesperctl/undo/past.cc',
  'vesperctl/undo/plan.cc', 'vesperctl/undo/undo.cc', 'vesperctl/undo/writer.cc',
  link_whole: [server_libs, vesperctl_commands], link_with: [shared, version],
  dependencies: [net, httplib, openssl, nghttp2, rapidjson], install: true)

vesperd_start = static_library('vesperd_start',
  'vesperd/config_file.cc', 'vesperd/loop_watchdog.cc', 'vesperd/main.cc',
  'vesperd/memory_limit.cc', 'vesperd/options.cc', 'vesperd/port.cc', 'vesperd/secret.cc', 'vesperd/settings.cc',
  'vesperd/host.cc', 'vesperd/stop.cc', 'vesperd/notify.cc', 'vesperd/peer_answers.cc',
  'vesperd/watched_path.cc', 'vesperd/endpoint.cc', 'vesperd/peer_listener.cc',
  dependencies: [net, cli11, httplib, openssl, rapidjson], override_options: cold)
vesperd = executable('vesperd',
  link_whole: [server_libs, vesperd_start], link_with: [shared, source_id, version],
  dependencies: [allocator, net], install: true)

# playground/build compiles it to WebAssembly. A test program includes it, to check that it still fits the simulator.
playground_source = files('playground/simulator.cc')
subdir('property')
# In a build folder these lie beside the programs, where CMake finds them through PATH.
cmake_folder = get_option('libdir') / 'cmake/vesper'
configure_file(input: 'property/vesperConfig.cmake', output: '@PLAINNAME@', copy: true,
  install_dir: cmake_folder, install_tag: 'devel')
configure_file(input: 'property/vesperConfigVersion.cmake.in', output: '@BASENAME@',
  configuration: {'VERSION': meson.project_version()}, install_dir: cmake_folder, install_tag: 'devel')
subdir('packaging')

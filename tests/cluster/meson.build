# Real clusters of processes on 127.0.0.1. They run one at a time, because they measure times and share the disk. Some
# need Debian's Python packages when they run, but the build does not.
python = find_program('/usr/bin/python3', 'python3')
alter_snapshot = executable('alter_snapshot', 'alter_snapshot.cc', dependencies: [core])
faulty_machine = shared_module('faulty_machine', 'faulty_machine.cc')
foreach name : ['document', 'rest', 'failover', 'data_dir', 'vesperctl', 'sessions', 'local_cluster',
                'transfer', 'reads', 'snapshots', 'full_disk', 'backup', 'consistency', 'damage', 'members',
                'members_refused', 'record', 'recover', 'large_values', 'documents', 'etcd', 'grpc', 'streams',
                'maintenance', 'tls', 'users', 'monitoring', 'doctor', 'page', 'release_data',
                'hosts', 'input_files', 'interfaces']
  test('cluster_' + name, python,
    args: [files(name + '_test.py'),
           '--vesperd', vesperd, '--vesperctl', vesperctl, '--vesper-sim', vesper_sim],
    env: {'PYTHONDONTWRITEBYTECODE': '1'},
    depends: [alter_snapshot, faulty_machine], suite: 'cluster', timeout: 240, is_parallel: false)
endforeach

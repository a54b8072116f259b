# Runs a hunt with each script of apps/engines. Not beside other tests: the Slurm node must start in time.
test('hunt_engines', find_program('python3'),
  args: [files('engines_test.py'), '--vesper-sim', vesper_sim, '--engines', meson.project_source_root() / 'apps/engines'],
  env: {'PYTHONDONTWRITEBYTECODE': '1'},
  suite: 'engines', timeout: 240, is_parallel: false)
# Starts etcd.
test('import', python,
  args: [files('import_test.py'), '--vesperd', vesperd, '--vesperctl', vesperctl, '--vesper-sim', vesper_sim],
  env: {'PYTHONDONTWRITEBYTECODE': '1'},
  suite: 'engines', timeout: 240, is_parallel: false)
test('etcd_snapshots', python,
  args: [files('snapshot_test.py'), '--vesperd', vesperd, '--vesperctl', vesperctl, '--vesper-sim', vesper_sim],
  env: {'PYTHONDONTWRITEBYTECODE': '1'},
  suite: 'engines', timeout: 240)

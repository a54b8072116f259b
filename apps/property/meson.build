# The library for property tests (apps/manual/simulate/properties.md).
# It is one archive with all of vesper that it needs.
property_lib = static_library('vesper_property', property_sources, 'check.cc', 'guard.cc', 'replay.cc', 'trials.cc',
  '../output_file.cc',
  link_whole: [core_libs, sim_libs, source_id],
  include_directories: root, dependencies: [fmt, rapidjson], override_options: rare, install: true)
install_headers(property_header, subdir: 'vesper')
# Relative to the pkg-config file, so that an installation can be moved.
places = {}
foreach name, folder : {'headers': get_option('includedir'), 'archives': get_option('libdir'),
                        'examples': data_dir / 'tests/property/examples'}
  relative = run_command('realpath', '-ms', '--relative-to', get_option('prefix') / get_option('libdir') / 'pkgconfig',
    get_option('prefix') / folder, check: true)
  places += {name: '${pcfiledir}' / relative.stdout().strip()}
endforeach
# The `uninstalled` values let a program use the library in the build folder.
import('pkgconfig').generate(name: 'vesper-property',
  description: 'Property tests against a simulated vesper cluster',
  libraries: ['-L${archives}', '-lvesper_property', '-lrapidcheck', fmt, isal, xxhash, tomlplusplus],
  extra_cflags: '-I${headers}', variables: places,
  uninstalled_variables: {'headers': '${srcdir}/sim/property', 'archives': '${prefix}/apps/property',
                          'examples': '${srcdir}/tests/property/examples'})
# All that `meson install --no-rebuild --tags devel` needs.
alias_target('property', property_lib)

# As a user sees it: only the public header is on the path.
property = declare_dependency(link_with: property_lib, dependencies: [rapidcheck, fmt, isal, xxhash, tomlplusplus],
  compile_args: '-I' + meson.project_source_root() / 'sim/property')

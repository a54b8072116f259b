project('vesper', 'cpp',
  version: '0.4.0',
  meson_version: '>=1.0.0',
  default_options: [
    'cpp_std=c++20',
    'warning_level=3',
    'buildtype=debugoptimized',
    'optimization=2',
    'b_ndebug=false',
    'b_pch=false',
  ])

cpp = meson.get_compiler('cpp')
add_project_arguments(
  cpp.get_supported_arguments('-Wconversion', '-Wsign-conversion', '-Wshadow', '-Wnon-virtual-dtor',
                              '-Wno-missing-field-initializers'),
  language: 'cpp')

# A unity build includes files by their full path. Programs must not depend on where they were built.
add_project_arguments('-fmacro-prefix-map=' + meson.project_build_root() + '/=', language: 'cpp')

if cpp.get_id() == 'gcc' and get_option('optimization') == '3'
  # After inlining at -O3, g++ often warns wrongly about the standard library's own code (one example is GCC bug
  # 105651). So at -O3 these warnings are off or do not stop the build.
  add_project_arguments('-Wno-restrict', '-Wno-error=maybe-uninitialized', '-Wno-error=array-bounds',
                        '-Wno-error=stringop-overflow', '-Wno-error=stringop-overread',
                        language: 'cpp')
endif

# Code that runs once for a command or a scenario compiles in less than half the time without optimisation. It must be
# linked after the optimised code: of several copies of an inline function, the linker takes the first.
cold = ['optimization=0']

# For the small units of apps/dev. Without the timestamp, ccache can keep what uses a precompiled header.
if get_option('b_pch') and cpp.get_id() == 'clang'
  add_project_arguments('-fpch-instantiate-templates', '-Xclang', '-fno-pch-timestamp', language: 'cpp')
endif

data_dir = get_option('datadir') / 'vesper'

root = include_directories('.')
threads = dependency('threads')
fmt = dependency('fmt')
isal = dependency('libisal')
xxhash = dependency('libxxhash')
tomlplusplus = dependency('tomlplusplus')
cli11 = dependency('CLI11')
rapidjson = dependency('RapidJSON')
httplib = dependency('cpp-httplib')
openssl = dependency('openssl', version: '>=3.0')
libcrypt = dependency('libcrypt')
nghttp2 = dependency('libnghttp2')
wslay = meson.get_compiler('cpp').find_library('wslay', has_headers: ['wslay/wslay.h'])
zlib = dependency('zlib')
systemd = dependency('libsystemd')
yaml = dependency('yaml-0.1')
cpp.has_header('protozero/pbf_reader.hpp', required: true)

subdir('core')
subdir('sim')
subdir('net')
subdir('apps')
subdir('tests')

# The manual and what it links to, laid out as in the source. Not in share/doc, which some systems leave out or compress.
foreach folder : ['scenarios', 'tests/property/examples', 'tests/serve/examples']
  install_subdir(folder, install_dir: data_dir / folder, strip_directory: true, install_tag: 'runtime')
endforeach
install_subdir('apps/manual', install_dir: data_dir / 'apps', install_tag: 'doc')
install_data('README.md', 'apps/DISK.md',
  'apps/packaging/etc/alerts.yml', 'apps/packaging/etc/vesperd.conf', 'apps/packaging/statefulset.yaml',
  'apps/playground/screenshot.png', 'core/CONTRIBUTING.md', 'core/FORMATS.md', 'core/README.md',
  'core/STORE.md', 'net/INTERNALS.md', 'sim/PROPERTIES.md',
  'sim/INVARIANTS.md', 'sim/README.md', 'sim/REPLAY.md', 'sim/SERVE.md',
  'sim/property/vesper/property.h', 'tests/README.md', 'tests/compare/README.md',
  'tests/compare/goodput.svg', 'tests/compare/sick_member.svg', 'tests/compare/workloads.svg',
  'tests/planted_bugs/EQUIVALENT.md',
  'tests/planted_bugs/README.md', 'tests/property/cluster_test.cc',
  install_dir: data_dir, preserve_path: true, install_tag: 'doc')

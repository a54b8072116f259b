project('vesper', 'cpp',
  version: '0.3.0',
  meson_version: '>=1.0.0',
  default_options: [
    'cpp_std=c++20',
    'warning_level=3',
    'buildtype=debugoptimized',
    'optimization=2',
    'b_ndebug=false',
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

project('vesper', 'cpp',
  version: '0.8.0',
  meson_version: '>=1.0.0',
  default_options: [
    'warning_level=3',
    'buildtype=debugoptimized',
    'optimization=2',
    'b_ndebug=false',
    'b_pch=false',
  ])

cpp = meson.get_compiler('cpp')
# The meson of Debian 12 does not know cpp_std=c++23.
add_project_arguments('-std=c++23', language: 'cpp')
# For arm64, the newest cross compiler that is packaged is GCC 15.
oldest_gcc = meson.is_cross_build() ? 15 : 16
if ('0' + cpp.get_define('_GLIBCXX_RELEASE', prefix: '#include <version>')).to_int() < oldest_gcc
  error('vesper needs GCC 16 or later, or clang with its library (apps/clang++). See apps/manual/start/install.md')
endif
if cpp.get_id() == 'gcc'
  # RapidJSON 1.1.0 has an ill-formed assignment operator, in a template that is never instantiated.
  add_project_arguments('-Wno-template-body', language: 'cpp')
endif
add_project_arguments(
  cpp.get_supported_arguments('-Wconversion', '-Wsign-conversion', '-Wshadow', '-Wnon-virtual-dtor',
                              '-Wno-missing-field-initializers', '-Werror=switch'),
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

# GCC spends a tenth of its time on collecting garbage. With this setting it begins only at 1.5 GB, which a large unit
# needs anyway.
if cpp.get_id() == 'gcc' and get_option('unity') == 'on' and get_option('unity_size') >= 128
  add_project_arguments('--param=ggc-min-heapsize=1500000', language: 'cpp')
endif

# Code is `cold` if it runs once for a command or a scenario. Without sanitizers, GCC compiles such code quickest at
# -Og, because at -O0 it emits every function of every template. Cold code must be linked after the optimised code: of
# several copies of an inline function, the linker takes the first.
is_sanitized = get_option('b_sanitize') != 'none'
cold = ['optimization=' + (cpp.get_id() == 'gcc' and get_option('optimization') != '0' and not is_sanitized ? 'g' : '0')]
# apps/build compiles at -O1, to save time. There, the path of a request in vesperd is `hot` and keeps -O2, while code
# that is `rare` is treated as cold. At any other level, both are compiled like the rest.
is_quick = get_option('optimization') == '1' and not is_sanitized
hot = is_quick ? ['optimization=2'] : []
rare = is_quick ? cold : []

# For the small units of apps/dev. Without the timestamp, ccache can keep what uses a precompiled header.
if get_option('b_pch') and cpp.get_id() == 'clang'
  add_project_arguments('-fpch-instantiate-templates', '-Xclang', '-fno-pch-timestamp', language: 'cpp')
endif

data_dir = get_option('datadir') / 'vesper'

root = include_directories('.')
threads = dependency('threads')
# Each library: its name for pkg-config, a header, and what to link if pkg-config does not know it.
missing = []
foreach variable, library : {
  'fmt': ['fmt', 'fmt/format.h', ['fmt']],
  'isal': ['libisal', 'isa-l.h', ['isal']],
  'xxhash': ['libxxhash', 'xxhash.h', ['xxhash']],
  'tomlplusplus': ['tomlplusplus', 'toml++/toml.h', []],
  'cli11': ['CLI11', 'CLI/CLI.hpp', []],
  'rapidjson': ['RapidJSON', 'rapidjson/document.h', []],
  'utfcpp': ['utf8cpp', 'utf8cpp/utf8.h', []],
  'httplib': ['cpp-httplib', 'httplib.h', []],
  'openssl': ['openssl', 'openssl/ssl.h', ['ssl', 'crypto']],
  'libcrypt': ['libcrypt', 'crypt.h', ['crypt']],
  'nghttp2': ['libnghttp2', 'nghttp2/nghttp2.h', ['nghttp2']],
  'wslay': ['libwslay', 'wslay/wslay.h', ['wslay']],
  'zlib': ['zlib', 'zlib.h', ['z']],
  'yaml': ['yaml-0.1', 'yaml.h', ['yaml']],
  'libmount': ['mount', 'libmount/libmount.h', ['mount']],
  'protozero': ['protozero', 'protozero/pbf_reader.hpp', []],
  'jemalloc': ['jemalloc', 'jemalloc/jemalloc.h', ['jemalloc']],
  'doctest': ['doctest', 'doctest/doctest.h', []],
  'rapidcheck': ['rapidcheck', 'rapidcheck.h', ['rapidcheck']],
}
  found = dependency(library[0], method: 'pkg-config', required: false)
  if not found.found()
    parts = []
    is_whole = cpp.has_header(library[1])
    foreach name : library[2]
      parts += cpp.find_library(name, required: false)
      is_whole = is_whole and parts[-1].found()
    endforeach
    missing += is_whole ? [] : library[0]
    found = declare_dependency(dependencies: parts,
      compile_args: variable == 'httplib' ? ['-DCPPHTTPLIB_OPENSSL_SUPPORT'] : [])
  endif
  set_variable(variable, found)
endforeach
if openssl.type_name() == 'pkgconfig' and openssl.version().version_compare('<3.0')
  missing += 'openssl 3'
endif
if missing.length() > 0
  error('these libraries are missing, with their headers: ' + ', '.join(missing) + '. See apps/manual/start/install.md')
endif

# An assertion is then one call, without a try block. An exception in it fails the whole test case.
doctest = declare_dependency(dependencies: doctest, compile_args: '-DDOCTEST_CONFIG_SUPER_FAST_ASSERTS')

subdir('core')
subdir('sim')
subdir('net')
subdir('apps')
subdir('tests')

# The manual and what it links to, laid out as in the source. Not in share/doc, which some systems leave out or compress.
foreach folder : ['apps/engines', 'scenarios', 'tests/property/examples', 'tests/serve/examples']
  install_subdir(folder, install_dir: data_dir / folder, strip_directory: true, install_tag: 'runtime')
endforeach
install_subdir('apps/manual', install_dir: data_dir / 'apps', install_tag: 'doc')
install_subdir('tests/raft/scripts', install_dir: data_dir / 'tests/raft', install_tag: 'doc',
  exclude_files: ['cluster.cc', 'cluster.h', 'play.cc', 'run', 'text.cc', 'text.h'])
install_data('README.md',
  'apps/packaging/backup-cronjob.yaml', 'apps/packaging/etc/backup.conf',
  'apps/packaging/etc/alerts.yml', 'apps/packaging/etc/vesperd.conf', 'apps/packaging/statefulset.yaml',
  'apps/playground/screenshot.png', 'core/CONTRIBUTING.md', 'core/FORMATS.md', 'core/README.md',
  'core/OPERATIONS.md', 'core/STORE.md', 'net/ETCD.md', 'net/INTERNALS.md', 'net/PROTOCOLS.md',
  'sim/CHECKERS.md', 'sim/INTERNALS.md', 'sim/KNOBS.md', 'sim/SCENARIOS.md', 'sim/SEARCH.md',
  'sim/property/vesper/property.h', 'tests/README.md', 'tests/compare/README.md',
  'tests/compare/goodput.svg', 'tests/compare/sick_member.svg', 'tests/compare/workloads.svg',
  'tests/planted_bugs/EQUIVALENT.md',
  'tests/planted_bugs/README.md', 'tests/property/cluster_test.cc',
  install_dir: data_dir, preserve_path: true, install_tag: 'doc')

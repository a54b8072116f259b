# Manual pages and completions for bash, made from --help.
manuals = []
foreach name, program : {'vesperd': vesperd, 'vesperctl': vesperctl, 'vesper-sim': vesper_sim}
  manuals += custom_target(name + '_manual', output: [name + '.1', name + '.bash'],
    command: [files('from_help.py'), program, meson.project_version(), '@OUTPUT@', get_option('prefix') / data_dir],
    depend_files: '../manual/simulate/examples.md',
    install: true, install_dir: [get_option('mandir') / 'man1', get_option('datadir') / 'bash-completion/completions'])
endforeach
# The manual as one HTML page. Without the converter, only the Markdown pages are installed.
cmark = find_program('cmark-gfm', required: false, native: true)
if cmark.found()
  manuals += custom_target('manual_html', output: 'manual.html', depfile: 'manual.html.d',
    command: [files('one_page.py'), cmark, '@OUTPUT@', '--depfile', '@DEPFILE@'],
    install: true, install_dir: data_dir, install_tag: 'doc')
endif
# All that `meson install --no-rebuild` needs: the tests take much longer to build.
alias_target('installed', manuals, property_lib)

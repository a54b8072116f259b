test('playground_stories', find_program('python3'), args: [files('stories_test.py'), vesper_sim], suite: 'sim', timeout: 60)

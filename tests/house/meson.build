test('house', find_program('python3'),
  args: files('house_test.py'), env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: ['house', 'short'], timeout: 120)
test('violations', find_program('python3'),
  args: files('violations_test.py'), suite: ['house', 'short'], timeout: 60)
test('planted_heads', find_program('python3'),
  args: files('../planted_bugs/heads_test.py'), suite: ['house', 'short'], timeout: 60)
test('coverage_tools', find_program('python3'),
  args: files('../coverage/coverage_test.py'), env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: ['house', 'short'], timeout: 60)

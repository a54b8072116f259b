# A load generator. tests/compare/growth builds it.
executable('crowd', 'crowd.cc', dependencies: [fmt, cli11], build_by_default: false)

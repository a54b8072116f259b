# Load generators. The tools of this folder build them when they need them.
executable('crowd', 'crowd.cc', dependencies: [fmt, cli11], build_by_default: false)
executable('etcd_load', 'etcd_load.cc', dependencies: [fmt, nghttp2, openssl], build_by_default: false)

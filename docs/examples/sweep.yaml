# rkv bench sweep --config sweep.yaml
stores:
  - redis --io-threads {io}
  - valkey --io-threads {io}
vary:
  io: [1, 2, 4]
  operations:
    - { get: 9, put: 1 }
    - { get: 1, put: 1 }
repeats: 5
workers: 64
preload: true
duration: 20s

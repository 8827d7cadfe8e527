# Random kills, pauses and partitions on the bundled cluster with atomic requests. Expect no violation.
store: rkv
consistency: atomic
rate: 200
workers: 20
duration: 30s
timeout: 1s
operations: { get: 1, put: 1 }
keyGenerator: uniform_int:50
verify: { expect: [linearizable, no-lost-writes] }
fault:
  - 3s random

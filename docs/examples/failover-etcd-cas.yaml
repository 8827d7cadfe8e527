# Compare-and-set on etcd under random kills, pauses and partitions. Expect a linearizable history.
store: etcd
nodes: 3
rate: 100
workers: 12
duration: 30s
timeout: 1s
operations: { get: 2, cas: 2, put: 1 }
keyGenerator: uniform_int:10
verify: { expect: [linearizable, no-lost-writes] }
fault:
  - 3s random

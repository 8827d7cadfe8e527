# A follower that is cut off keeps answering serializable reads. Expect stale reads, but no lost write.
store: etcd
nodes: 3
driverOptions: { serializable: true }
rate: 100
workers: 30
duration: 12s
timeout: 1s
operations: { get: 4, put: 1 }
keyGenerator: uniform_int:10
verify: true
fault:
  - 3s partition follower 5s

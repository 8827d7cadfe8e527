# Kills one of three masters for good. Expect the outage to end 1 to 3 s after the node timeout.
store: redis-cluster
failureTimeout: 2s
rate: 500
workers: 50
duration: 16s
# Replication is asynchronous, so the last writes of the master may be lost. The report counts them.
verify: { expect: [integrity] }
fault:
  - 4s kill leader

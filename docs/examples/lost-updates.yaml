# Increments 20 counters with a read and a write in one transaction. At read committed, concurrent transactions overwrite
# each other: expect lost updates, and exit code 4. With repeatable-read, PostgreSQL rejects them instead, and none is lost.
store: postgres
driverOptions:
  incrTransaction: read-committed
operations: { incr: 1 }
keyGenerator: uniform_int:20
workers: 10
maxOperations: 1000
verify: true

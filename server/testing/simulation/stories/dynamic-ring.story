# verify_dynamic_ring: the ring grows and shrinks while all keys can be read from every node; a resize is given up on
# the way, and a node that ends in the middle of another one holds it up and loses nothing.
cluster nodes=4 ring=16 n=3 r=2 w=2 storage=disk sync=2 seed=41
at 0s put 100 via node1 => 100 of 100
    100 of 100
at 1s node2: RKV.RESIZE 12 => power of two
    -> Failed: '12' is not a valid ring size. Use a power of two from 8 to 1024, for example 64, or 'abort'
at 1.1s node2: RKV.RESIZE 64 => Success
    -> Success: staged resize ring request with new size: 64
at 1.5s node1: RKV.PLAN => 16 to 64 partitions
    -> =============================== Staged Changes ================================
    -> Action         Details(s)
    -> -------------------------------------------------------------------------------
    -> resize-ring    16 to 64 partitions
    -> -------------------------------------------------------------------------------
    -> 
    -> NOTE: Applying these changes will result in 1 cluster transition
    -> 
    -> ###############################################################################
    ->                          After cluster transition 1/1
    -> ###############################################################################
    -> 
    -> ================================= Membership ==================================
    -> Status     Ring    Pending    Node
    -> -------------------------------------------------------------------------------
    -> valid      25.0%     25.0%    'node1@127.0.0.1'
    -> valid      25.0%     25.0%    'node2@127.0.0.1'
    -> valid      25.0%     25.0%    'node3@127.0.0.1'
    -> valid      25.0%     25.0%    'node4@127.0.0.1'
    -> -------------------------------------------------------------------------------
    -> Valid:4 / Leaving:0 / Exiting:0 / Joining:0 / Down:0
    -> 
    -> Ring is resizing. See 'rkv admin transfers' for transfer details.
    -> 
at 1.8s node4: RKV.COMMIT => Cluster changes committed
    -> Cluster changes committed
at 1.85s node3: SET new v => OK
    -> OK
at 1.9s read 100 via node3 => 100 of 100
    100 of 100
at 4s node2: RKV.RING-STATUS => No pending changes
    -> ================================== Claimant ===================================
    -> Claimant:  'node1@127.0.0.1'
    -> Status:     up
    -> Ring Ready: true
    -> 
    -> ============================== Ownership Handoff ==============================
    -> No pending changes.
    -> 
    -> ============================== Unreachable Nodes ==============================
    -> All nodes are up and reachable
at 4.2s node3: RKV.RESIZE 64 => already has this number
    -> Failed: The ring already has this number of partitions
at 4.5s read 100 via node4 => 100 of 100
    100 of 100
at 5s node1: RKV.RESIZE 8 => Success
    -> Success: staged resize ring request with new size: 8
at 5.5s node1: RKV.PLAN => 64 to 8 partitions
    -> =============================== Staged Changes ================================
    -> Action         Details(s)
    -> -------------------------------------------------------------------------------
    -> resize-ring    64 to 8 partitions
    -> -------------------------------------------------------------------------------
    -> 
    -> NOTE: Applying these changes will result in 1 cluster transition
    -> 
    -> ###############################################################################
    ->                          After cluster transition 1/1
    -> ###############################################################################
    -> 
    -> ================================= Membership ==================================
    -> Status     Ring    Pending    Node
    -> -------------------------------------------------------------------------------
    -> valid      25.0%     25.0%    'node1@127.0.0.1'
    -> valid      25.0%     25.0%    'node2@127.0.0.1'
    -> valid      25.0%     25.0%    'node3@127.0.0.1'
    -> valid      25.0%     25.0%    'node4@127.0.0.1'
    -> -------------------------------------------------------------------------------
    -> Valid:4 / Leaving:0 / Exiting:0 / Joining:0 / Down:0
    -> 
    -> Ring is resizing. See 'rkv admin transfers' for transfer details.
    -> 
at 6s crash node4
at 6.01s node1: RKV.COMMIT => Cluster changes committed
    -> Cluster changes committed
at 7s node1: RKV.RING-STATUS => From 64 to 8 partitions
    -> ================================== Claimant ===================================
    -> Claimant:  'node1@127.0.0.1'
    -> Status:     up
    -> Ring Ready: unknown
    -> 
    -> ================================ Ring Resizing ================================
    -> From 64 to 8 partitions
    -> !!! 'node4@127.0.0.1' is DOWN !!!
    -> 16 of 64 partitions transferred to the new ring
    -> To cancel the resize: 'rkv admin resize abort'
    -> 
    -> ============================== Unreachable Nodes ==============================
    -> The following nodes are unreachable: ['node4@127.0.0.1']
    -> 
    -> WARNING: The cluster state will not converge until all nodes
    -> are up. Once the above nodes come back online, convergence
    -> will continue. If the outages are long-term or permanent, you
    -> can either mark the nodes as down (rkv admin down NODE) or
    -> forcibly remove the nodes from the cluster (rkv admin
    -> force-remove NODE) to allow the remaining nodes to settle.
at 7.1s node2: RKV.LEAVE => rkv admin resize abort
    -> Failed: The ring is being resized. Wait until that is done
    -> (see: rkv admin ring-status), or cancel it with 'rkv admin resize abort'.
at 7.5s read 100 via node2 => 100 of 100
    100 of 100
at 8s start node4
at 11s node4: RKV.RING-STATUS => No pending changes
    -> ================================== Claimant ===================================
    -> Claimant:  'node1@127.0.0.1'
    -> Status:     up
    -> Ring Ready: true
    -> 
    -> ============================== Ownership Handoff ==============================
    -> No pending changes.
    -> 
    -> ============================== Unreachable Nodes ==============================
    -> All nodes are up and reachable
at 11.5s read 100 via node4 => 100 of 100
    100 of 100
at 12s node3: RKV.RESIZE 32 => Success
    -> Success: staged resize ring request with new size: 32
at 12.5s node3: RKV.PLAN => 8 to 32 partitions
    -> =============================== Staged Changes ================================
    -> Action         Details(s)
    -> -------------------------------------------------------------------------------
    -> resize-ring    8 to 32 partitions
    -> -------------------------------------------------------------------------------
    -> 
    -> NOTE: Applying these changes will result in 1 cluster transition
    -> 
    -> ###############################################################################
    ->                          After cluster transition 1/1
    -> ###############################################################################
    -> 
    -> ================================= Membership ==================================
    -> Status     Ring    Pending    Node
    -> -------------------------------------------------------------------------------
    -> valid      25.0%     25.0%    'node1@127.0.0.1'
    -> valid      25.0%     25.0%    'node2@127.0.0.1'
    -> valid      25.0%     25.0%    'node3@127.0.0.1'
    -> valid      25.0%     25.0%    'node4@127.0.0.1'
    -> -------------------------------------------------------------------------------
    -> Valid:4 / Leaving:0 / Exiting:0 / Joining:0 / Down:0
    -> 
    -> Ring is resizing. See 'rkv admin transfers' for transfer details.
    -> 
at 13s crash node2
at 13.01s node3: RKV.COMMIT => Cluster changes committed
    -> Cluster changes committed
at 14s node4: RKV.RESIZE abort => cancelled
    -> Success: the resize is cancelled; the ring is unchanged
at 15s start node2
at 17s node2: RKV.RING-STATUS => No pending changes
    -> ================================== Claimant ===================================
    -> Claimant:  'node1@127.0.0.1'
    -> Status:     up
    -> Ring Ready: true
    -> 
    -> ============================== Ownership Handoff ==============================
    -> No pending changes.
    -> 
    -> ============================== Unreachable Nodes ==============================
    -> All nodes are up and reachable
at 17.5s read 100 via node2 => 100 of 100
    100 of 100
at 18s node1: DBSIZE => 101
    -> 101
at 19s end => every invariant holds
    no fallback holds anything
    every invariant holds

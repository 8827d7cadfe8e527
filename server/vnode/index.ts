/**
 * Virtual nodes (the partitions on one node), their Merkle trees, and the gate that holds replies until they
 * are durable.
 */
export { AckGate, type GatedReplies } from './ack-gate.js';
export { leafOf, leavesOfTree, MerkleTree } from './merkle-tree.js';
export { ReplicaBackfill } from './replica-backfill.js';
export { ResizeMapping, RetiredVnodes } from './retired-vnodes.js';
export {
  applied,
  appliedExisted,
  readFailed,
  readFound,
  readMissing,
  readNotDurable,
  readReplyFlags,
  refused,
  Vnode,
} from './vnode.js';
export {
  callBytesMax,
  encodeCall,
  runCall,
  type VnodeCommand,
  type VnodeCommands,
  type VnodeContext,
  type VnodeReply,
  type VnodeResult,
  writeCallReply,
} from './vnode-commands.js';
export { NodeVnodes, type NodeVnodesOptions, VnodeTable } from './vnode-table.js';

/** Anti-entropy: the vnodes' Merkle trees, and how replicas compare them. */
export { leafOf, leavesOfTree, MerkleTree, VnodeTree } from '../vnode/merkle-tree.js';
export { type DifferingLeaves, TreeExchange, type TreeExchangeReport } from './tree-exchange.js';
export {
  readTreeReply,
  readTreeRequest,
  type TreeReply,
  type TreeRequest,
  treeReplyContent,
  treeRequestContent,
  unknownTree,
  VnodeTrees,
} from './tree-message.js';

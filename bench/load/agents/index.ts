/** Distributed load generation: agents, and the runs that use them. */
export { Agent } from './agent.js';
export { connectNats, leaveNats, natsUrl, untilDisconnected } from './connect-nats.js';
export { RemoteAgents, reserveAgents } from './remote-agents.js';

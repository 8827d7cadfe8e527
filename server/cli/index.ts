/**
 * The server's CLI commands by name, for `bin/main.ts`. Each is loaded lazily, so that `rkv get` does not
 * have to load the whole server.
 */
import type { CommandModule } from 'yargs';

const keyCommands = () => import('./key-commands.js');

// The cast is needed because each command has a different argument type. yargs validates the arguments.
export const serverVerbs = {
  server: async () => (await import('./server-command.js')).serverCommand,
  cluster: async () => (await import('./cluster-command.js')).clusterCommand,
  password: async () => (await import('./password-command.js')).passwordCommand,
  admin: async () => (await import('./admin-command.js')).adminCommand,
  console: async () => (await import('./console-command.js')).consoleCommand,
  ping: async () => (await keyCommands()).pingCommand,
  get: async () => (await keyCommands()).getCommand,
  put: async () => (await keyCommands()).putCommand,
  delete: async () => (await keyCommands()).deleteCommand,
} as unknown as Readonly<Record<string, () => Promise<CommandModule>>>;

// Loads a driver, a configuration or another module of a user; one that cannot be loaded is a mistake in the configuration.
import { loadUserModule } from '../../platform/user-modules/load-user-module.js';
import { ConfigurationError } from '../configuration-error.js';

export { moduleExtensions } from '../../platform/user-modules/load-user-module.js';

/**
 * The default export of the module at the absolute `path`, or the one of that name; undefined when it has none.
 * `role` is the key of the configuration that names the module. ConfigurationError when it cannot be loaded.
 */
export async function importUserModule(path: string, role: string, name?: string): Promise<unknown> {
  try {
    return await loadUserModule(path, name);
  } catch (error) {
    throw new ConfigurationError([{ path: role, message: (error as Error).message }]);
  }
}

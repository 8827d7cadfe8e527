export { loadUserModule } from '../../platform/user-modules/load-user-module.js';

export { profileLoads, profileSides } from './profile-sides.js';
export { profilesText } from './profiles-text.js';

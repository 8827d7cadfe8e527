import { temporaryErrors } from '../../unmeasured.js';

/** These pass when a restart, a script or a failover ends. The last two come from an rkv cluster. */
export const isTemporaryRespError: (code: string) => boolean = temporaryErrors(
  'LOADING',
  'BUSY',
  'TRYAGAIN',
  'CLUSTERDOWN',
  'MASTERDOWN',
  'READONLY',
  'NOREPLICAS',
  'sentinel_unreachable',
  'UNAVAILABLE',
  'UNCERTAIN',
);

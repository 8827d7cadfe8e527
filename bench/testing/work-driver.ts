// An in-process store with a known amount of CPU work per operation: --driver 'new=work-driver.js work=1200'
import type { Driver } from '../config/driver.js';

let state = 1;

export default {
  name: 'work',
  operations: ['get', 'put'],
  open(_, { settings }) {
    const steps = Number(settings.work);
    return {
      run() {
        let x = state;
        for (let step = 0; step < steps; step++) x = (Math.imul(x, 1_664_525) + 1_013_904_223) ^ (x >>> 15);
        state = x;
        return { kind: 'ok' };
      },
    };
  },
} satisfies Driver;

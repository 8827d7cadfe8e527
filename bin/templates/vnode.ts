// Custom commands that implement a counter. A command's only state is the value of its key.
import { defineVnode } from '../../server/index.js';

export default defineVnode({
  'COUNTER.ADD': {
    arguments: 1,
    run(value, [amount]) {
      const sum = Number(value ?? 0) + Number(amount);
      if (!Number.isSafeInteger(sum)) throw new Error('the counter and the amount must be integers');
      return { value: sum, reply: sum };
    },
  },
  'COUNTER.GET': {
    isReadOnly: true,
    run: (value) => ({ reply: Number(value ?? 0) }),
  },
});

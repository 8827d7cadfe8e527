// A job queue with leases. A job that is taken and not reported as done in time goes back to its queue.
import { defineService } from 'rkv/server';

interface Job {
  id: string;
  body: string;
  /** When the current lease ends, or 0. */
  leasedUntilMs: number;
}

export default defineService({
  name: 'queue',
  init(vnode) {
    const state = { queues: new Map<string, Job[]>(), pushed: 0 };
    vnode.every(100, () => {
      for (const [key, jobs] of state.queues)
        for (const job of jobs)
          if (job.leasedUntilMs > 0 && job.leasedUntilMs <= vnode.nowMs()) {
            job.leasedUntilMs = 0;
            vnode.changed(key);
          }
    });
    return state;
  },
  commands: {
    // QUEUE.PUSH key body
    push: {
      arguments: 1,
      run(state, key, [body], vnode) {
        const id = `${vnode.id}-${++state.pushed}`;
        if (!state.queues.has(key)) state.queues.set(key, []);
        state.queues.get(key)!.push({ id, body: String(body), leasedUntilMs: 0 });
        return id;
      },
    },
    // QUEUE.TAKE key lease-ms wait-ms
    take: {
      arguments: 2,
      run({ queues }, key, [leaseMs, waitMs], vnode) {
        if (!(Number(leaseMs) > 0)) throw new Error('the lease must be a positive number of milliseconds');
        const job = queues.get(key)?.find(({ leasedUntilMs }) => leasedUntilMs === 0);
        if (job === undefined) return vnode.waitForChange(Number(waitMs));
        job.leasedUntilMs = vnode.nowMs() + Number(leaseMs);
        return { id: job.id, body: job.body };
      },
    },
    // QUEUE.DONE key id
    done: {
      arguments: 1,
      run({ queues }, key, [id]) {
        const jobs = queues.get(key) ?? [];
        const at = jobs.findIndex((job) => job.id === String(id));
        if (at >= 0) jobs.splice(at, 1);
        if (jobs.length === 0) queues.delete(key);
        return at >= 0;
      },
    },
  },
  queries: {
    // QUEUE.JOBS
    jobs: {
      arguments: 0,
      run: ({ queues }, _, covers) =>
        [...queues].reduce((sum, [key, jobs]) => sum + (covers(key) ? jobs.length : 0), 0),
      combine: (counts: number[]) => counts.reduce((sum, count) => sum + count, 0),
    },
  },
  handoff: {
    keys: ({ queues }) => queues.keys(),
    encode: ({ queues }, key) => (queues.has(key) ? JSON.stringify(queues.get(key)) : undefined),
    // A key only has jobs here already if a joining node brings a queue of the same name.
    merge({ queues }, key, data) {
      const jobs = queues.get(key) ?? [];
      const known = new Set(jobs.map(({ id }) => id));
      queues.set(key, [...jobs, ...(JSON.parse(data) as Job[]).filter(({ id }) => !known.has(id))]);
    },
    drop: ({ queues }, key) => queues.delete(key),
  },
});

// A store with a protocol of its own, for line-driver.ts, whose deletes can be made slow or faulty.
//
// Usage: node line-server.js PORT [slow:FACTOR | reject | crash | forget]
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';

const [port, defect = ''] = process.argv.slice(2);
const steps = 40_000;
const deleteSteps = steps * Number(defect.split(':')[1] ?? 1);
const data = new Map<string, string>();
let state = 1;

function spend(count: number): void {
  let x = state;
  for (let step = 0; step < count; step++) x = (Math.imul(x, 1_664_525) + 1_013_904_223) ^ (x >>> 15);
  state = x;
}

function serve([operation, key = '', value = '']: string[]): string {
  spend(operation === 'delete' ? deleteSteps : steps);
  if (operation === 'get') return data.has(key) ? `+${data.get(key)}` : '?';
  if (operation === 'put') {
    if (defect !== 'forget' || key.endsWith('1')) data.set(key, value);
    return '+';
  }
  if (defect === 'crash') process.exit(1);
  if (defect === 'reject') return '-unknown command';
  data.delete(key);
  return '+';
}

// V8 compiles the loop before the first request.
for (let call = 0; call < 2000; call++) spend(1000);

createServer({ noDelay: true }, (socket) => {
  createInterface(socket)
    .on('line', (line) => socket.write(`${serve(line.split(' '))}\n`))
    .on('error', () => socket.destroy());
  socket.on('error', () => {});
}).listen(Number(port), '127.0.0.1');

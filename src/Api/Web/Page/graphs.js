// The graphs of free space and of extend latency.
import { find, list, make, say } from './dom.js';
import { many, size, span } from './format.js';
import { pool } from './pool.js';

// Changes seen since the page was opened. The node's own samples are five minutes apart.
let seen = [];

export function drawFreeSpace() {
  if (!pool.space) return;
  const now = { time: Date.now(), free: pool.space.freeBytes };
  if (seen.at(-1)?.free !== now.free) seen = [...seen.slice(-500), now];
  const samples = [...pool.history.filter((one) => one.time < seen[0].time), ...seen, now];
  const values = samples.map((one) => one.free), least = Math.min(...values), most = Math.max(...values);
  // A change of a few extents must not look like a cliff.
  const range = Math.max(most - least, pool.space.sizeBytes / 20), elapsed = Math.max(now.time - samples[0].time, 1);
  const y = (one) => (10 + 75 * (most - one.free) / range).toFixed(1);
  const steps = samples.map((one) => `H${(100 * (one.time - samples[0].time) / elapsed).toFixed(2)}V${y(one)}`);
  const line = `M0 ${y(samples[0])}${steps.join('')}H100`;
  find('free-line').setAttribute('d', line);
  find('free-area').setAttribute('d', `${line}V100H0Z`);
  say(find('free-note'), size(least) === size(most) ? `steady at ${size(most)}` : `between ${size(least)} and ${size(most)}`);
  say(find('free-from'), `${span(elapsed / 1000)} ago`);
}

setInterval(drawFreeSpace, 10000);

const duration = (ms) => (ms < 1000 ? `${+ms.toPrecision(2)} ms` : span(ms / 1000));

export function drawLatency() {
  // Disks are extended only on a LUN.
  find('latency-part').hidden = pool.node.kind !== 'block';
  if (!pool.latency) return;
  const { counts, median, longest } = pool.latency, total = counts.reduce((sum, one) => sum + one);
  say(find('latency-note'), total ? `${many(total, 'extend')}: median ${duration(median)}, longest ${duration(longest)}`
    : 'no extends yet');
  list(find('latency'), [...counts.entries()], ([at]) => at, () => make('i'), (column, [, number]) => {
    column.style.height = number ? `${Math.max(4, 100 * number / Math.max(...counts))}%` : '0';
    column.title = many(number, 'extend');
  });
}

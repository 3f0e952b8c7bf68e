import { find, say } from './dom.js';
import { followDomains } from './domains.js';
import { drawFreeSpace, drawLatency } from './graphs.js';
import { drawGuestList, followStopped } from './guests.js';
import { drawHosts } from './hosts.js';
import { ask, follow, Refused } from './node.js';
import { drawEvents, drawGuests, drawSpace, drawVerdict, showLost } from './parts.js';
import { pool, take } from './pool.js';
import { drawTasks } from './tasks.js';
import { show, takeVolumes } from './volumes.js';

// Each drawing function, with the kinds of rows that make it redraw.
const parts = [
  [drawVerdict, ['node', 'health', 'hosts', 'guests', 'space']],
  [drawGuests, ['guests', 'disks', 'volumes']],
  [() => followStopped(takeVolumes), ['guests']],
  [drawGuestList, ['guests', 'disks', 'volumes']],
  [drawSpace, ['space']],
  [drawFreeSpace, ['space', 'history']],
  [drawLatency, ['latency']],
  [drawHosts, ['you', 'hosts', 'volumes']],
  [drawTasks, ['tasks', 'you']],
  [takeVolumes, ['you', 'volumes', 'guests', 'backups', 'tasks']],
  [show, ['disks']],
  [drawEvents, ['events']],
];

const changed = new Set(Object.keys(pool));
let before = { old: true };

function rows(message, fresh) {
  if (fresh) before = { old: true };
  for (const kind of take(message, before)) changed.add(kind);
  if (pool.node) requestAnimationFrame(draw);
}

function draw() {
  if (!changed.size) return;
  find('login').hidden = true;
  find('view').hidden = false;
  say(find('node'), pool.node.name);
  say(find('pool'), `pool ${pool.node.domain.slice(0, 8)}`);
  say(find('who'), pool.you.who ? `${pool.you.who.replaceAll("'", '')}, ${pool.you.role}` : '');
  find('logout').hidden = !pool.you.token;
  if (pool.you.gateway) followDomains(drawVerdict);
  for (const [part, kinds] of parts) {
    try {
      if (kinds.some((kind) => changed.has(kind))) part();
    } catch (failed) {
      // A record that one part cannot draw must not hide the others.
      reportError(failed);
    }
  }
  changed.clear();
}

let losing, heardAt;

// Delay the warning, because a restarting node is back within seconds.
function link(isLive) {
  find('link').toggleAttribute('data-live', isLive);
  say(find('link'), isLive ? 'live' : 'no connection');
  if (isLive) {
    heardAt = new Date();
    clearTimeout(losing);
    losing = null;
    showLost(null);
  } else if (pool.node) {
    losing ??= setTimeout(() => showLost(heardAt), 3000);
  }
}

// Login is impossible over plain HTTP from another machine: the node rejects the token, and the browser withholds the cookie.
const isOpen = location.protocol === 'http:' && !['localhost', '[::1]'].includes(location.hostname) && !location.hostname.startsWith('127.');

function login(words, status) {
  // The node's message for a missing token is written for CLI users, so replace it.
  if (status === 401 && !words.startsWith('this token')) words = 'A token is required to view this pool.';
  find('view').hidden = true;
  find('login').hidden = false;
  say(find('link'), 'not logged in');
  say(find('login-why'), words);
  find('login-fields').hidden = isOpen;
  find('login-https').hidden = !isOpen;
  find('https').href = `https://${location.host}/`;
  if (!isOpen) find('token').focus();
}

function start() {
  follow({ rows, link, refused: login });
  // If this domain's node does not respond, the other domains must still be within reach.
  setTimeout(() => { if (!pool.node && find('login').hidden) followDomains(() => pool.node && drawVerdict()); }, 2000);
}

find('token-form').addEventListener('submit', async (event) => {
  event.preventDefault();
  try {
    await ask('POST', '/session', undefined, { Authorization: `Bearer ${find('token').value.trim()}` });
    find('token').value = '';
    start();
  } catch (refused) {
    if (!(refused instanceof Refused)) throw refused;
    say(find('login-why'), refused.message);
    find('token').select();
  }
});

find('logout').addEventListener('click', async () => {
  await ask('DELETE', '/session');
  location.reload();
});

start();

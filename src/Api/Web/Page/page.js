import { arm, find, say } from './dom.js';
import { disksElsewhere, doubtDomains, followDomains, linkTo } from './domains.js';
import { drawFreeSpace, drawLatency } from './graphs.js';
import { describeGuests } from './guests.js';
import { drawHosts } from './hosts.js';
import { createDisk } from './jobs.js';
import { ask, follow, Refused } from './node.js';
import { drawEvents, drawSpace, drawVerdict, showLost } from './parts.js';
import { may, pool, take, whyNoSpm } from './pool.js';
import { createTable, matches, remember, remembered, searched } from './table.js';
import { drawTasks } from './tasks.js';
import { describeDisks } from './volumes.js';

// Each drawing function, with the kinds of rows that make it redraw. 'view' stands for all that is not in the node's rows.
/** @type {[() => void, string[]][]} */
const parts = [
  [drawVerdict, ['view', 'node', 'health', 'hosts', 'guests', 'space']],
  [drawLists, ['view', 'you', 'node', 'hosts', 'guests', 'volumes', 'disks', 'backups', 'tasks']],
  [drawSpace, ['space']],
  [drawFreeSpace, ['space', 'history']],
  [drawLatency, ['latency']],
  [drawTasks, ['view', 'tasks', 'you']],
  [drawEvents, ['events']],
];

const showGuests = createTable('guests', 'guest', 25), showDisks = createTable('volumes', 'disk', 50);

function drawLists() {
  const disks = describeDisks(), guests = describeGuests(disks, redraw);
  showGuests(guests);
  const tagged = disks.map((disk) => ({ ...disk, tags: [disk.guest && `guest ${disk.guest}`, ...disk.tags] }));
  showDisks(tagged.filter((disk) => !disk.guest || remembered('disks')));
  say(find('volumes-title'), remembered('disks') ? 'All disks' : 'Disks without a guest');
  drawHosts(guests);
  find('new-disk').hidden = !may('operator');
  arm(find('new-disk'), { run: () => createDisk(), why: whyNoSpm() });
  const domains = new Set(disksElsewhere().filter((disk) => searched() && matches({ names: disk.name })).map((disk) => disk.domain));
  const links = [...domains].flatMap((domain) => [' ', linkTo(domain, searched())]), found = find('found-elsewhere');
  // A link that is replaced would lose the focus.
  if (found.dataset.links !== (found.dataset.links = `${links}`)) found.replaceChildren(...(links.length ? ['also found in', ...links] : []));
}

function redraw() {
  changed.add('view');
  if (pool.node && find('login').hidden) requestAnimationFrame(draw);
}

find('search').value = remembered('search');
find('search').addEventListener('input', () => { remember('search', find('search').value); redraw(); });
find('all-disks').checked = !!remembered('disks');
find('all-disks').addEventListener('change', () => { remember('disks', find('all-disks').checked ? 'all' : ''); redraw(); });

const changed = new Set();
let losing, heardAt;

// It draws at once, so that the old rows never count as live, and because a hidden tab gets no frames but shows its title.
function rows(message, isFirst) {
  for (const kind of take(message, isFirst)) changed.add(kind);
  if (isFirst) doubtDomains();
  [pool.isLive, heardAt, losing] = [true, new Date(), clearTimeout(losing)];
  showLink(pool.node.isCurrent ? 'live' : 'not up to date');
  showLost(null);
  draw();
}

function lost() {
  pool.isLive = false;
  showLink('no connection');
  redraw();
  // Delay the warning, because a restarting node is back within seconds.
  if (pool.node) losing ??= setTimeout(() => { losing = null; showLost(heardAt); }, 3000);
}

function showLink(text) {
  say(find('link'), text);
  document.body.toggleAttribute('data-live', text === 'live');
}

function draw() {
  if (!changed.size || !pool.node || localStorage.getItem('logout')) return;
  find('login').hidden = true;
  find('view').hidden = false;
  say(find('node'), pool.node.name);
  say(find('pool'), `pool ${pool.node.domain.slice(0, 8)}`);
  say(find('who'), pool.you.who ? `${pool.you.who.replaceAll("'", '')}, ${pool.you.role}` : '');
  find('logout').hidden = !pool.you.token;
  if (pool.you.gateway) followDomains(redraw);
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

// Login is impossible over plain HTTP from another machine: the node rejects the token, and the browser withholds the cookie.
const isOpen = location.protocol === 'http:' && !['localhost', '[::1]'].includes(location.hostname) && !location.hostname.startsWith('127.');

function login(words, status) {
  // The node's message for a missing token is written for CLI users, so replace it.
  if (status === 401 && !words.startsWith('this token')) words = 'A token is required to view this pool.';
  find('view').hidden = true;
  find('login').hidden = false;
  showLink('not logged in');
  say(find('login-why'), words);
  find('login-fields').hidden = isOpen;
  find('login-https').hidden = !isOpen;
  find('https').href = `https://${location.host}/`;
  if (!isOpen) find('token').focus();
}

// Only the node can delete the cookie. If it does not answer, the next visit completes the logout.
async function logOut() {
  localStorage.setItem('logout', 'wanted');
  try {
    await ask('DELETE', '/session');
    localStorage.removeItem('logout');
    location.reload();
  } catch (refused) {
    if (!(refused instanceof Refused)) throw refused;
    login('This node does not answer, so this browser still has the token. It is removed as soon as the node is back.');
    setTimeout(logOut, 3000);
  }
}

function start() {
  follow({ rows, lost, refused: login });
  // If this domain's node does not respond, the other domains must still be within reach.
  setTimeout(() => { if (!pool.node && find('login').hidden) followDomains(redraw); }, 2000);
}

find('token-form').addEventListener('submit', async (event) => {
  event.preventDefault();
  const token = find('token').value.trim();
  try {
    // A browser sends no other characters in a header.
    if (!/^[!-~]+$/.test(token)) throw new Refused(400, 'That is not a token. A token begins with spm1, and has only plain characters.');
    await ask('POST', '/session', undefined, { Authorization: `Bearer ${token}` });
    find('token').value = '';
    start();
  } catch (refused) {
    if (!(refused instanceof Refused)) throw refused;
    say(find('login-why'), refused.message);
    find('token').select();
  }
});

find('logout').addEventListener('click', logOut);

if (localStorage.getItem('logout')) logOut();
else start();

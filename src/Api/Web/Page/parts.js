// The smaller parts of the page.
import { bar, find, list, make, say } from './dom.js';
import { allGuests, otherDomains } from './domains.js';
import { many, size, span, time } from './format.js';
import { fillsUp, levels, mayFill, pool } from './pool.js';
import { replaced, withButtons } from './words.js';

// Each severity's label, the worst first.
const severities = { critical: 'Urgent', warning: 'Warning', unknown: 'Unknown', note: 'Note' };
const liveHosts = () => [...pool.hosts.values()].filter(({ verdict }) => verdict.state === 'live');
const rank = (problem) => Object.keys(severities).indexOf(problem.severity);

// The problems of this domain, and those of the host's other domains that this one does not have too.
function allProblems() {
  const own = pool.health?.problems ?? [];
  const others = otherDomains.flatMap(({ name, problems }) => problems.map((problem) => ({ ...problem, domainName: name })));
  return [...own, ...others.filter(({ text }) => !own.some((problem) => problem.text === text))].sort((a, b) => rank(a) - rank(b));
}

// A title may begin with a name in quotes, which keeps its case.
function headlineOf(problems) {
  const titles = [...new Set(problems.map(({ title, domainName }) => (domainName ? `${title} (${domainName})` : title)))];
  const text = titles.slice(0, 2).join(', and ') || 'all is well';
  return text[0].toUpperCase() + text.slice(1);
}

export function drawVerdict() {
  const problems = allProblems(), counted = problems.filter((problem) => problem.severity !== 'note');
  const hosts = liveHosts().length, run = allGuests().filter(({ verdict }) => verdict.state === 'running').length;
  find('verdict').dataset.level = counted.length ? levels[counted[0].severity] : 'good';
  say(find('headline'), headlineOf(counted));
  say(find('summary'), [pool.node.spm && `${pool.node.spm} is the SPM`, hosts && `${many(hosts, 'host')} live`,
    run && `${many(run, 'guest')} running`, pool.space && `${size(pool.space.freeBytes)} free`].filter(Boolean).join(' · '));
  if (pool.isLive) document.title = `${counted.length ? '⚠ ' : ''}${headlineOf(counted)} – ${pool.node.name}`;
  find('warnings').hidden = !problems.length;
  const create = () => make('li', '', make('b'), make('span', '', make('span'), ' ', make('code')), make('small'));
  list(find('warnings'), problems, (problem) => `${problem.domainName}/${problem.text}`, create, (row, problem) => {
    const [label, { firstChild: text, lastChild: command }, domain] = row.children;
    row.dataset.level = levels[problem.severity];
    say(label, severities[problem.severity]);
    label.title = problem.code;
    // The buttons here do not act on another domain.
    say(text, problem.domainName ? problem.text : withButtons(problem.text));
    say(command, problem.text.includes(problem.command) || replaced.test(problem.command) ? '' : problem.command);
    say(domain, problem.domainName ?? '');
  });
}

// When the node is unreachable, hides the stale health summary and links to the web UI of other hosts.
export function showLost(since) {
  find('lost').hidden = !since;
  find('verdict').hidden = !!since;
  if (!since) return;
  // A hidden tab has closed the connection itself.
  say(find('lost-title'), document.hidden ? 'Not updated while hidden' : `${pool.node.name} does not answer`);
  say(find('lost-since'), `The data below is from ${time(since)}. Other hosts serve the same web UI:`);
  document.title = `${document.hidden ? '' : '⚠ '}${find('lost-title').textContent}`;
  const others = liveHosts().filter((host) => host.url && host.name !== pool.node.name).slice(0, 5);
  find('lost-others').replaceChildren(...others.map((host) => {
    const there = new URL(host.url);
    if (location.protocol === 'https:') there.protocol = 'https:';
    const link = make('a', '', host.name);
    link.href = there.href;
    return make('li', '', link);
  }));
}

function whenFull(space) {
  if (space.freeBytes === 0) return 'now';
  if (!mayFill(space) && (space.bytesPerSecond || space.secondsToFull)) return 'not with these disks';
  return space.secondsToFull ? `in ${span(space.secondsToFull)}` : 'not at this rate';
}

export function drawSpace() {
  const space = pool.space;
  find('space-part').hidden = find('free-part').hidden = !space;
  if (!space) return;
  const level = { full: 'bad', reserve: 'bad', soon: 'care', low: 'care' }[space.level] ?? (fillsUp(space) ? 'care' : '');
  const free = find('space-free');
  if (!free.lastElementChild) free.append(make('span'), make('small'));
  say(free.firstChild, `${size(space.freeBytes)} free`);
  say(free.lastChild, ` of ${size(space.sizeBytes)}`);
  find('space-bar').className = `bar big ${level}`;
  const [used, kept] = find('space-bar').children;
  bar(used, 1 - space.freeBytes / space.sizeBytes);
  bar(kept, Math.min(space.reserveBytes, space.freeBytes) / space.sizeBytes);
  const facts = [
    ['Full', whenFull(space), level],
    ['Provisioned', `${size(space.promisedBytes)}, ${Math.round(100 * space.promisedBytes / space.sizeBytes)} %`, ''],
    ['Reserve', space.reserveBytes ? size(space.reserveBytes) : 'none', ''],
  ];
  list(find('space-facts'), facts, (fact) => fact[0], () => make('div', '', make('dt'), make('dd')), (row, [name, value, look]) => {
    say(row.firstChild, name);
    say(row.lastChild, value);
    row.lastChild.className = look;
  });
}

export function drawEvents() {
  const events = [...(pool.events ?? [])].reverse();
  list(find('events'), events, (one) => `${one.number ?? one.time}${one.text}`, () => make('li', '', make('time'), make('span'), make('b')), (row, one) => {
    const [when, host, text] = row.children;
    when.dateTime = one.time;
    say(when, time(one.time));
    say(host, one.host ?? '');
    say(text, one.text + (one.by ? ` (${one.by})` : ''));
  });
}

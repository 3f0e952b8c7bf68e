// The web UI's API client.
export const chosenDomain = new URLSearchParams(location.search).get('domain');

// The address of an API route. A session is valid for all domains of the host.
function urlOf(path) {
  return chosenDomain && path !== '/session' ? `/v1/domains/${encodeURIComponent(chosenDomain)}${path}` : `/v1${path}`;
}

export class Refused extends Error {
  constructor(status, message, reason) { super(message); this.status = status; this.reason = reason; }
}

// The headers that direct a request to a host, if there is one.
export const onHost = (host) => (host ? { 'Spm-Host': encodeURIComponent(host) } : {});

export async function ask(method, path, body, headers = {}) {
  let response;
  try {
    response = await fetch(urlOf(path), {
      method, redirect: 'manual', headers: body === undefined ? headers : { ...headers, 'Content-Type': 'application/json' }, body: body === undefined ? undefined : JSON.stringify(body),
    });
  } catch {
    throw new Refused(0, 'This node does not answer. It may or may not have received the request.');
  }
  if (!response.ok) throw await refusalOf(response);
  return response.status === 204 ? null : response.json();
}

// Starts an operation, and waits for its task. Calls report(task) while that runs.
export async function runTask(method, path, body, report, headers = {}) {
  let task = await ask(method, path, body, { ...headers, Prefer: 'respond-async' });
  while (!task.hasEnded) {
    report(task);
    task = await ask('GET', `/disk-tasks/${encodeURIComponent(task.task)}?wait=1`);
  }
  const left = (task.details?.evacuation?.guests ?? []).filter(({ error }) => error).map(({ guest, error }) => `${guest}: ${error}`);
  if (task.state !== 'done') throw new Refused(409, [task.error ?? 'The task was cancelled.', ...left].join(' '));
  return task;
}

async function refusalOf(response) {
  try {
    const { error, reason } = await response.json();
    return new Refused(response.status, error, reason);
  } catch {
    return new Refused(response.status, `The node returned ${response.status} without a reason.`);
  }
}

const pause = (ms) => new Promise((done) => setTimeout(done, ms));

// Streams the pool's state while the page is visible. Calls rows(list, isFirst) with the changed [kind, name, value] rows, of which a
// connection's first list is complete; lost() when a connection ends or fails; and refused(message, status) when access is denied.
export async function follow({ rows, lost, refused }) {
  for (let failures = 0; ; failures++) {
    while (document.hidden) await new Promise((changed) => document.addEventListener('visibilitychange', changed, { once: true }));
    const stop = new AbortController();
    const hidden = leaveWhenHidden(stop);
    // The node sends a keepalive every 2 s. Without this timeout, a dead connection would look like an idle pool.
    let watch;
    const heard = () => { clearTimeout(watch); watch = setTimeout(() => stop.abort(), 6000); };
    try {
      heard();
      const response = await fetch(urlOf('/live'), { signal: stop.signal, redirect: 'manual', headers: { Accept: 'text/event-stream' } });
      if (response.status >= 400 && response.status < 500) return refused((await refusalOf(response)).message, response.status);
      if (response.ok) {
        let first = [];
        for await (const message of messagesOf(response.body, heard)) {
          failures = 0;
          if (!first) rows(message, false);
          else if ((first = first.concat(message)).some(([kind]) => kind === 'node')) { rows(first, true); first = null; }
        }
      }
    } catch {
      // The node stopped, the network failed, or the page is hidden.
    } finally {
      clearTimeout(watch);
      hidden();
    }
    lost();
    await pause(Math.min(5000, 300 * 2 ** Math.min(failures, 5)) * (0.7 + Math.random() * 0.6));
  }
}

async function* messagesOf(body, heard) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    heard();
    text += value;
    if (!value.includes('\n')) continue;
    const whole = text.split('\n\n');
    text = whole.pop();
    for (const message of whole) {
      if (message.startsWith('data: ')) yield JSON.parse(message.slice(6));
    }
  }
}

// Browsers allow six connections per server, so hidden tabs must release theirs.
function leaveWhenHidden(stop) {
  let timer;
  const look = () => { clearTimeout(timer); if (document.hidden) timer = setTimeout(() => stop.abort(), 60000); };
  document.addEventListener('visibilitychange', look);
  look();
  return () => { clearTimeout(timer); document.removeEventListener('visibilitychange', look); };
}

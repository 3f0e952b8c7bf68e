// Formatting of sizes, counts and times.
const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

// It truncates, as the command line does.
export function size(bytes) {
  let unit = 0;
  while (bytes >= 1024 && unit < units.length - 1) { bytes /= 1024; unit++; }
  return `${Math.floor(bytes * 100) / 100} ${units[unit]}`;
}

export function span(seconds) {
  if (seconds < 100) return `${Math.max(0, Math.round(seconds))} s`;
  if (seconds < 100 * 60) return `${Math.round(seconds / 60)} minutes`;
  if (seconds < 48 * 3600) return `${Math.round(seconds / 3600)} hours`;
  return `${count(Math.round(seconds / 86400))} days`;
}

export const count = (number) => number.toLocaleString('en');

export const percent = (part) => `${Math.floor(part * 100)} %`;

export const many = (number, one, more = one + 's') => `${count(number)} ${number === 1 ? one : more}`;

const clock = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit', second: '2-digit' });
const day = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' });
const dayOfYear = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short', year: 'numeric' });

export function date(when) {
  const moment = new Date(when);
  if (Number.isNaN(moment.getTime())) return '';
  if (Math.abs(Date.now() - moment.getTime()) > 180 * 86400 * 1000) return dayOfYear.format(moment);
  return `${day.format(moment)}, ${clock.format(moment).slice(0, 5)}`;
}

// Omits today's date.
export const time = (when) => (new Date(when).toDateString() === new Date().toDateString() ? clock.format(new Date(when)) : date(when));

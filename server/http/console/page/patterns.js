// Works on all keys of a pattern with KEYSPACE: the tree of prefixes, and deleting or expiring.
import {escaped} from './bytes.js';
import {ask, button, empty, field, fill, h, input, problem, progress} from './dom.js';
import * as format from './format.js';
import {checked, pipeline, session} from './server.js';

const GROUPS_MAX = 1000;
const NAMES_MAX = 200;

/**
 * Yields each reply until the walk is complete. Leaving the loop stops it.
 * @param {number} database
 * @param {string} subcommand
 * @param {import('./server.js').Command} words
 * @returns {AsyncGenerator<KeyspaceStep>}
 */
async function* walk(database, subcommand, ...words) {
  let cursor = '0';
  do {
    /** @type {KeyspaceStep} */
    const step = checked((await pipeline([['KEYSPACE', subcommand, cursor, ...words]], {database}))[0]);
    yield step;
    cursor = step.cursor;
  } while (cursor !== '0');
}

/**
 * Counts the keys, asks, and then changes them. Closing the dialog stops either.
 * @param {'Delete' | 'Expire'} verb
 * @param {Bytes} pattern
 * @param {(outcome: HTMLElement) => void} onEnded
 */
export async function changePattern(verb, pattern, onEnded) {
  const {database} = session;
  const state = h('div', {}, progress('Counting…', 0));
  const seconds = input({type: 'number', min: '1', max: '2147483647', required: '', value: '3600'});
  const [doing, did] = verb === 'Delete' ? ['Deleting', 'Deleted'] : ['Setting deadlines', 'Set the deadline of'];
  let changed = 0;

  async function change() {
    let ending = 'Stopped. ';
    cancel.textContent = 'Stop';
    fill(state, progress(`${doing}…`, 0));
    try {
      for await (const step of walk(database, verb, pattern, ...verb === 'Expire' ? [seconds.valueAsNumber] : [])) {
        changed += step.keys;
        fill(state, progress(`${doing}: ${format.plural(changed, 'key')} so far`, step.progress));
        if (step.cursor === '0') ending = '';
        if (!dialog.open) break;
      }
    } finally {
      cancel.textContent = 'Cancel';
      onEnded(h('div', {class: `notice ${ending ? 'warning' : 'ok'}`, role: 'status'}, `${ending}${did} ${format.plural(changed, 'key')}.`));
    }
  }
  const {dialog, submit, cancel} = ask(`${verb} all keys of this pattern?`, [
    h('p', {}, h('code', 'cell', escaped(pattern).replaceAll('\\\\', '\\')), ` in database ${database}`), state,
    verb === 'Expire' && field('Seconds from now; an earlier deadline stays', seconds)], `${verb} keys`, change, 'danger');
  submit.disabled = true;
  let found = 0;
  try {
    for await (const step of walk(database, 'COUNT', pattern)) {
      if (!dialog.open) return;
      found += step.keys;
      fill(state, progress(`Counting: ${format.plural(found, 'key')} so far`, step.progress));
    }
    fill(state, h('p', {}, h('b', {}, format.plural(found, 'key')), found === 1 ? ' matches.' : ' match.', verb === 'Delete' && found > 0 && ' This cannot be undone.'));
    submit.disabled = found === 0;
  } catch (error) {
    fill(state, problem(error));
  }
}

/** @typedef {{keyRow: (key: Bytes) => HTMLElement, list: (prefix: Bytes) => void}} TreeActions */

/** @param {Bytes} prefix @param {string} keys @param {number} from Where its last part begins. @param {TreeActions} actions */
function groupRow(prefix, keys, from, actions) {
  const branch = h('div', 'branch');
  const name = escaped(prefix.slice(from));
  /** @param {boolean} isOpen */
  function setOpen(isOpen) {
    toggle.setAttribute('aria-expanded', String(isOpen));
    fill(toggle, h('span', 'name', name), h('span', 'muted', keys));
    fill(branch, isOpen && prefixTree(prefix, actions));
  }
  const toggle = button('', () => setOpen(!branch.hasChildNodes()), 'group');
  const list = button('List', () => actions.list(prefix), 'quiet');
  list.setAttribute('aria-label', `List the keys of ${escaped(prefix)}`);
  setOpen(false);
  return h('div', {}, h('div', 'bar tight', toggle, list), branch);
}

/**
 * The keys that begin with the prefix, grouped by their next part. It stops counting when it leaves the page.
 * @param {Bytes} prefix
 * @param {TreeActions} actions
 */
export function prefixTree(prefix, actions) {
  const box = h('div', {}, h('div', 'padded loading', progress('Counting…', 0)));
  /** @type {Map<Bytes, number>} */
  const groups = new Map();
  /** @type {Set<Bytes>} */
  const names = new Set();
  let [keys, share, isStopped] = [0, 0, false];

  function draw() {
    const unlisted = keys - names.size - [...groups.values()].reduce((sum, count) => sum + count, 0);
    // Each reply lists only so many groups, so a listed one may have keys among the others.
    const isCut = groups.size >= GROUPS_MAX;
    const rows = [...groups].sort((a, b) => b[1] - a[1] || (a[0] < b[0] ? -1 : 1))
        .map(([group, count]) => groupRow(group, `${share < 1 || isCut ? '≥ ' : ''}${format.count(count)}`, prefix.length, actions));
    fill(box, share < 1 && h('p', 'padded muted', `Stopped after ${format.percent(share)} of the keys.`), ...rows, ...[...names].sort().map(actions.keyRow),
        unlisted > 0 && button(`List all, with ${format.plural(unlisted, 'more key')}`, () => actions.list(prefix), 'quiet'),
        keys === 0 && share === 1 && empty('No keys found'));
  }
  async function count() {
    const stop = button('Stop', () => isStopped = true, 'quiet');
    const state = h('div');
    for await (const step of walk(session.database, 'PREFIXES', prefix)) {
      [keys, share] = [keys + step.keys, step.progress];
      for (const [group, found] of step.prefixes ?? []) {
        if (groups.has(group) || groups.size < GROUPS_MAX) groups.set(group, (groups.get(group) ?? 0) + found);
      }
      for (const name of step.names ?? []) if (names.size < NAMES_MAX) names.add(name);
      if (isStopped || !box.isConnected) break;
      fill(state, progress(`Counting: ${format.plural(keys, 'key')} so far`, share));
      if (!stop.isConnected) fill(box, h('div', 'padded loading', state, stop));
    }
    draw();
  }
  count().catch((error) => fill(box, problem(error)));
  return box;
}

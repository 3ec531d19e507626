// The Keys page: a search on the left, and the chosen key on the right.
import {escaped, unescaped} from './bytes.js';
import {COLLECTIONS, editor} from './collections.js';
import {ask, button, card, dataIsOff, empty, field, fill, form, h, input, loading, select, show} from './dom.js';
import {FAMILIES, typeBadge} from './families.js';
import * as format from './format.js';
import {Cut, Failure, checked, onKeys, pipeline, session} from './server.js';
import {showKey} from './value.js';

const KEYS_PER_PAGE = 50;
// A rare pattern would otherwise scan the whole keyspace with one click.
const SCANS_PER_PAGE = 25;
const CORE_TYPES = ['string', ...Object.keys(COLLECTIONS)].map((kind) => [kind, kind]);

/** @param {Bytes} key @param {number} database */
export const keyLink = (key, database) =>
  h('a', {class: 'name', href: `#keys?${new URLSearchParams({db: String(database), key})}`}, escaped(key) || '(empty name)');

/**
 * SCAN cannot stop within a reply, so a page may be somewhat longer than asked.
 * @param {string} cursor
 * @param {Bytes[]} filter
 */
async function scanPage(cursor, filter) {
  /** @type {Set<Bytes | Cut>} */
  const keys = new Set();
  for (let scans = 0; scans < SCANS_PER_PAGE && keys.size < KEYS_PER_PAGE; scans++) {
    const count = keys.size === 0 && scans > 0 ? Math.min(2000, KEYS_PER_PAGE << scans) : KEYS_PER_PAGE;
    const [[next, found]] = await onKeys(['SCAN', cursor, 'COUNT', count, ...filter]);
    for (const key of found) keys.add(key);
    cursor = next;
    if (cursor === '0') break;
  }
  return {next: cursor, keys: /** @type {Bytes[]} */ ([...keys].filter((key) => !(key instanceof Cut))).sort()};
}

/** @param {(key: Bytes) => void} onCreated */
function createKey(onCreated) {
  const name = input({required: ''});
  const type = select('Type', [...CORE_TYPES, ['json', 'JSON']]);
  const fields = h('div', 'stack');
  let editors = [editor('Value', '')];
  const choose = () => {
    editors = (COLLECTIONS[type.value]?.inputs ?? ['Value']).map((label) => editor(label, ''));
    fill(fields, ...editors.map((each) => each.element));
  };
  type.addEventListener('change', choose);
  choose();
  ask('New key', [field('Name', name), field('Type', type), fields], 'Create', async () => {
    const key = unescaped(name.value);
    const values = editors.map((each) => each.read());
    const taken = new Failure('A key of this name exists already.');
    if (type.value !== 'string' && (await onKeys(['EXISTS', key]))[0]) throw taken;
    const set = type.value === 'json' ? ['JSON.SET', '$'] : ['SET'];
    const [command, ...words] = COLLECTIONS[type.value]?.add(values) ?? [...set, values[0], 'NX'];
    const [reply] = await onKeys([command, key, ...words]);
    if (reply === null) throw taken;
    onCreated(key);
  });
}

/** @param {URLSearchParams} parameters @returns {import('./dom.js').Page} */
export function keysPage(parameters) {
  if (!session.showsData) return {content: [card('Keys', null, dataIsOff())]};
  session.database = Number(parameters.get('db') ?? session.database) || 0;
  const pattern = input({type: 'search', placeholder: 'Pattern, such as user:*', 'aria-label': 'Pattern'});
  const type = select('Type', [['', 'All types'], ...CORE_TYPES, ...Object.entries(FAMILIES).map(([kind, {label}]) => [kind, label])]);
  const database = input({type: 'number', min: '0', max: '1023', required: '', value: String(session.database)});
  const [list, detail] = [h('div'), h('section', 'card detail')];
  /** The cursors at which the pages up to the current one begin. */
  let cursors = ['0'];
  /** @type {Bytes[]} */
  let filter = [];
  let loads = 0;

  const chooseNone = () => fill(detail, empty('No key is chosen', 'Choose a key to see and change its value.'));
  /** @param {Bytes} key */
  function open(key) {
    const box = h('div', {}, loading());  // A slow reply for an earlier key fills a box that is gone.
    fill(detail, box);
    showKey(box, key, load);
    detail.scrollIntoView({block: 'nearest'});
  }

  /** @param {Bytes} key @param {unknown} kind */
  function keyRow(key, kind) {
    const row = button('', () => {
      for (const other of list.querySelectorAll('[aria-current]')) other.removeAttribute('aria-current');
      row.setAttribute('aria-current', 'true');
      open(key);
    }, 'key');
    fill(row, h('span', 'name', escaped(key) || '(empty name)'), typeof kind === 'string' && typeBadge(kind));
    return row;
  }

  async function load() {
    const turn = ++loads;
    const box = h('div', {}, loading());
    const hadFocus = list.contains(document.activeElement);
    fill(list, box);
    await show(box, async () => {
      const {next, keys} = await scanPage(cursors[cursors.length - 1], filter);
      const kinds = await pipeline(keys.slice(0, 500).map((key) => ['TYPE', key]), {database: session.database});
      const previous = button('Previous', () => cursors.pop() && load());
      const further = button(keys.length || next === '0' ? 'Next' : 'Search on', () => cursors.push(next) && load());
      previous.disabled = cursors.length === 1;
      further.disabled = next === '0';
      const none = next === '0' ? empty('No keys found', 'Try another pattern, type or database.') :
        empty('No match so far', 'Only a part of the keys has been searched.');
      return [keys.length ? h('div', 'scroll keys', ...keys.map((key, i) => keyRow(key, kinds[i]))) : none,
        h('footer', {}, h('span', 'muted', `Page ${cursors.length}: ${format.plural(keys.length, 'key')}`), previous, further)];
    });
    if (hadFocus && turn === loads) box.querySelector('button')?.focus();
  }

  /** Other pages use the database too, so it changes only if the server accepts it. */
  async function chooseDatabase() {
    const wanted = database.valueAsNumber;
    const box = h('div', {}, loading());
    fill(list, box);
    chooseNone();
    await show(box, async () => {
      checked((await pipeline([['SELECT', wanted]]))[0]);
      if (!box.isConnected) return [];  // The user has chosen again, or left the page.
      session.database = wanted;
      search();
      return [];
    });
  }

  function search() {
    if (!database.reportValidity()) return;
    if (session.database !== database.valueAsNumber) {
      chooseDatabase();
      return;
    }
    filter = ['MATCH', unescaped(pattern.value || '*', true), ...(type.value ? ['TYPE', type.value] : [])];
    cursors = ['0'];
    load();
  }
  for (const control of [type, database]) control.addEventListener('change', search);
  list.addEventListener('keydown', ({key, target}) => {
    if (!(target instanceof HTMLElement) || !target.matches('.key')) return;
    const neighbour = key === 'ArrowDown' ? target.nextElementSibling : key === 'ArrowUp' && target.previousElementSibling;
    if (neighbour instanceof HTMLElement) neighbour.focus();
  });

  search();
  const linked = parameters.get('key');
  if (linked === null) chooseNone();
  else open(linked);
  const create = button('New key', () => createKey((key) => {
    open(key);
    load();
  }));
  return {content: [form('bar search', search, pattern, type, h('label', 'inline', 'Database', database), h('button', 'primary', 'Search'), create),
    h('div', 'browser', h('section', {class: 'card', 'aria-label': 'Keys found'}, list), detail)]};
}

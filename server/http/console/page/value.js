// One key: its facts, its time to live, and its value in pages.
import {escaped} from './bytes.js';
import {COLLECTIONS, editor} from './collections.js';
import {ask, button, done, empty, facts, field, fill, form, h, input, pending, problem, show} from './dom.js';
import {collectionView} from './elements.js';
import {FAMILIES, typeBadge} from './families.js';
import * as format from './format.js';
import {changedMeanwhile, guardedWrite} from './guarded_write.js';
import {Failure, checked, may, onKeys, pipeline, session} from './server.js';

const STRING_PAGE_BYTES = 65536;
/** @type {Record<string, Record<string, string>>} The commands behind the buttons of each type, with arguments that only fill their places. */
const WRITES = {
  'string': {edit: 'SET v'},
  'long-string': {edit: 'EVAL, SETRANGE 0 v'},
  'hash': {add: 'EVAL, HSETNX f v', edit: 'EVAL, HSETEX FIELDS 1 f v', remove: 'EVAL, HDEL f'},
  'list': {add: 'EVAL, RPUSH v', edit: 'EVAL, LSET 0 v', remove: 'EVAL, LSET 0 v, LREM 1 v'},
  'set': {add: 'EVAL, SADD v', edit: 'EVAL, SADD v, SREM v', remove: 'SREM v'},
  'zset': {add: 'EVAL, ZADD 0 v', edit: 'EVAL, ZADD 0 v', remove: 'EVAL, ZREM v'},
  'stream': {add: 'EVAL, XADD * f v', remove: 'XDEL 0'},
  'ReJSON-RL': {add: 'EVAL, JSON.SET $ 0', append: 'EVAL, JSON.ARRAPPEND $ 0', edit: 'EVAL, JSON.SET $ 0', remove: 'EVAL, JSON.DEL $'},
  'vectorset': {remove: 'VREM v'},
};

/**
 * The edits of strings that are not saved yet, by database, key and page. `bytes` is what the edit began with.
 * @type {Map<string, {bytes: Bytes, value: ReturnType<typeof editor>}>}
 */
const drafts = new Map();
export const forgetDrafts = () => drafts.clear();

/** @param {Bytes} key */
const draftsOf = (key) => JSON.stringify([session.database, key]);

/** @param {Bytes} key */
function dropDrafts(key) {
  for (const name of drafts.keys()) if (name.startsWith(draftsOf(key))) drafts.delete(name);
}

/**
 * The names of the buttons that the user may not press.
 * @param {Bytes} key
 * @param {string} kind
 */
async function refusedOn(key, kind) {
  const needs = Object.entries({delete: 'DEL', expire: 'EXPIRE 1', ...WRITES[kind]}).flatMap(([action, commands]) => commands.split(', ').map((text) => {
    const [name, ...rest] = text.split(' ');
    return {action, command: name === 'EVAL' ? [name, '', 1, key] : [name, key, ...rest]};
  }));
  const allowed = await may(...needs.map(({command}) => command));
  return new Set(needs.filter((_, i) => !allowed[i]).map(({action}) => action));
}

/** @param {Bytes} key @param {number} size @param {boolean} mayWrite @param {() => Promise<unknown>} reload */
function stringView(key, size, mayWrite, reload) {
  const box = pending();
  const pages = Math.max(1, Math.ceil(size / STRING_PAGE_BYTES));

  /** @param {number} page @returns {Promise<void>} */
  const load = (page) => show(box, async () => {
    const [first, last] = [page * STRING_PAGE_BYTES, (page + 1) * STRING_PAGE_BYTES - 1];
    const name = draftsOf(key) + page;
    const draft = drafts.get(name);
    const bytes = draft?.bytes ?? (await onKeys(['GETRANGE', key, first, last]))[0];
    const label = pages === 1 ? 'Value' : `Bytes ${format.count(first)} to ${format.count(first + bytes.length - 1)}`;
    const value = draft?.value ?? editor(label, bytes, 16);
    value.area.readOnly = !mayWrite;
    if (!draft) value.area.addEventListener('input', () => drafts.set(name, {bytes, value}));
    const outcome = h('div', {role: 'status'}, !!draft && h('div', 'notice warning', 'This is your edit, which is not saved yet. Reload discards it.'));
    async function save() {
      value.area.readOnly = true;  // The reload would drop what is typed meanwhile.
      try {
        const edited = value.read();
        if (pages > 1 && edited.length !== bytes.length) {
          throw new Failure(`A page of a long value must keep its size of ${format.count(bytes.length)} bytes, but has ${format.count(edited.length)}.`);
        }
        if (pages > 1) await guardedWrite(key, [{read: ['GETRANGE', first, last], shown: bytes}], ['SETRANGE', first, edited]);
        else if ((await onKeys(['SET', key, edited, 'IFEQ', bytes, 'KEEPTTL']))[0] === null) throw changedMeanwhile();
        drafts.delete(name);
        await (pages > 1 ? load(page) : reload());
        document.querySelector('.detail [role=status]')?.append(done('Saved.'));
      } catch (error) {
        value.area.readOnly = false;
        fill(outcome, problem(error));
      }
    }
    const number = input({type: 'number', min: '1', max: String(pages), required: '', value: String(page + 1)});
    const [previous, next] = [button('Previous', () => load(page - 1)), button('Next', () => load(page + 1))];
    previous.disabled = page === 0;
    next.disabled = page === pages - 1;
    const pager = form('bar', () => load(number.valueAsNumber - 1), h('label', 'inline', 'Page', number, `of ${format.count(pages)}`), previous, next);
    return [h('div', 'padded', value.element), outcome, h('footer', {}, pages > 1 && pager, mayWrite && button('Save', save, 'primary'))];
  });
  const edited = [...drafts.keys()].find((name) => name.startsWith(draftsOf(key)));
  return load(Math.min(pages - 1, Number(edited?.slice(draftsOf(key).length) ?? 0))).then(() => box);
}

/** @param {Bytes} key @param {number} ttlMs @param {() => Promise<unknown>} reload */
function changeTtl(key, ttlMs, reload) {
  const seconds = input({type: 'number', min: '1', value: ttlMs > 0 ? String(Math.ceil(ttlMs / 1000)) : ''});
  ask('Time to live', [field('Seconds from now; empty for no expiry', seconds)], 'Save',
      () => onKeys(seconds.value ? ['EXPIRE', key, seconds.valueAsNumber] : ['PERSIST', key]).then(reload));
}

/**
 * Shows the key in the box, and keeps doing so after each change.
 * @param {HTMLElement} box
 * @param {Bytes} key
 * @param {() => void} onGone Called when the key was shown, and exists no longer.
 */
export function showKey(box, key, onGone) {
  /** @type {import('./families.js').ViewState} */
  const state = {starts: [null], branches: new Map()};
  let wasShown = false;
  /** @returns {Promise<void>} */
  const reload = () => show(box, async () => {
    // Only the type is needed. A user may lack the rights for the other facts.
    const [kind, ttlMs, memory, tags] = await pipeline([['TYPE', key], ['PTTL', key], ['MEMORY', 'USAGE', key], ['CACHE.TAGS', key]],
        {database: session.database});
    const title = h('h2', 'name', escaped(key) || '(empty name)');
    if (checked(kind) === 'none' && wasShown) onGone();
    wasShown = kind !== 'none';
    if (!wasShown) return [h('header', {}, title), empty('This key does not exist', 'It may have expired or been deleted.')];
    const type = COLLECTIONS[kind];
    const isCore = type !== undefined || kind === 'string';
    const [length] = isCore ? await onKeys([type?.length ?? 'STRLEN', key]) : [0];
    const refused = await refusedOn(key, kind === 'string' && length > STRING_PAGE_BYTES ? 'long-string' : kind);
    const remove = () => ask('Delete this key?', [h('code', 'cell', escaped(key))], 'Delete', async () => {
      await onKeys(['DEL', key]);
      dropDrafts(key);
      fill(box, empty('The key is deleted', 'Choose another key to see its value.'));
      onGone();
    }, 'danger');
    const figures = isCore ? [[type ? 'Elements' : 'Length', type ? format.count(length) : format.size(length)]] : [];
    if (typeof memory === 'number') figures.push(['Memory', format.size(memory)]);
    if (typeof ttlMs === 'number') figures.push(['Expires', ttlMs < 0 ? 'never' : `in ${format.seconds(ttlMs / 1000)}`]);
    if (Array.isArray(tags) && tags.length > 0) figures.push(['Tags', tags.map(escaped).join(', ')]);
    async function view() {
      if (type) return collectionView(key, type, state.starts, reload);
      if (isCore) return stringView(key, length, !refused.has('edit'), reload);
      const family = FAMILIES[kind];  // During an upgrade, another node may hold a newer type.
      return family ? h('div', {}, ...await family.view(key, state, reload)) : empty('The console cannot show this type');
    }
    return [
      h('header', {}, h('div', 'title', typeBadge(kind), title),
          h('div', 'aside', button('Reload', discard), !refused.has('expire') && button('Expiry', () => changeTtl(key, ttlMs, reload)),
              !refused.has('delete') && button('Delete key', remove, 'danger'))),
      facts(figures), h('div', ['value', ...[...refused].map((action) => `no-${action}`)].join(' '), await view().catch(problem)),
    ];
  });
  function discard() {
    dropDrafts(key);
    reload();
  }
  reload();
}

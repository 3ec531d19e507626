// One key: its facts, its time to live, and its value in pages.
import {escaped} from './bytes.js';
import {COLLECTIONS, editor} from './collections.js';
import {ask, button, empty, facts, field, fill, form, h, input, pending, problem, show} from './dom.js';
import {collectionView} from './elements.js';
import {FAMILIES, typeBadge} from './families.js';
import * as format from './format.js';
import {changedMeanwhile, guardedWrite} from './guarded_write.js';
import {Failure, checked, onKeys, pipeline, session} from './server.js';

const STRING_PAGE_BYTES = 65536;

/** @param {Bytes} key @param {number} size @param {() => Promise<unknown>} reload */
function stringView(key, size, reload) {
  const box = pending();
  const pages = Math.max(1, Math.ceil(size / STRING_PAGE_BYTES));

  /** @param {number} page @returns {Promise<void>} */
  const load = (page) => show(box, async () => {
    const [first, last] = [page * STRING_PAGE_BYTES, (page + 1) * STRING_PAGE_BYTES - 1];
    const [bytes] = await onKeys(['GETRANGE', key, first, last]);
    const label = pages === 1 ? 'Value' : `Bytes ${format.count(first)} to ${format.count(first + bytes.length - 1)}`;
    const value = editor(label, bytes, 16);
    const outcome = h('div', {role: 'status'});
    async function save() {
      try {
        const edited = value.read();
        if (pages > 1 && edited.length !== bytes.length) {
          throw new Failure(`A page of a long value must keep its size of ${format.count(bytes.length)} bytes, but has ${format.count(edited.length)}.`);
        }
        if (pages > 1) await guardedWrite(key, [{read: ['GETRANGE', first, last], shown: bytes}], ['SETRANGE', first, edited]);
        else if ((await onKeys(['SET', key, edited, 'IFEQ', bytes, 'KEEPTTL']))[0] === null) throw changedMeanwhile();
        await (pages > 1 ? load(page) : reload());
        document.querySelector('.detail [role=status]')?.append(h('div', 'notice ok', 'Saved.'));
      } catch (error) {
        fill(outcome, problem(error));
      }
    }
    const number = input({type: 'number', min: '1', max: String(pages), required: '', value: String(page + 1)});
    const [previous, next] = [button('Previous', () => load(page - 1)), button('Next', () => load(page + 1))];
    previous.disabled = page === 0;
    next.disabled = page === pages - 1;
    const pager = form('bar', () => load(number.valueAsNumber - 1), h('label', 'inline', 'Page', number, `of ${format.count(pages)}`), previous, next);
    return [h('div', 'padded', value.element), outcome, h('footer', {}, pages > 1 && pager, button('Save', save, 'primary'))];
  });
  return load(0).then(() => box);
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
    const remove = () => ask('Delete this key?', [h('code', 'cell', escaped(key))], 'Delete', async () => {
      await onKeys(['DEL', key]);
      fill(box, empty('The key is deleted', 'Choose another key to see its value.'));
      onGone();
    }, 'danger');
    const figures = isCore ? [[type ? 'Elements' : 'Length', type ? format.count(length) : format.size(length)]] : [];
    if (typeof memory === 'number') figures.push(['Memory', format.size(memory)]);
    if (typeof ttlMs === 'number') figures.push(['Expires', ttlMs < 0 ? 'never' : `in ${format.seconds(ttlMs / 1000)}`]);
    if (Array.isArray(tags) && tags.length > 0) figures.push(['Tags', tags.map(escaped).join(', ')]);
    async function view() {
      if (type) return collectionView(key, type, state.starts, reload);
      if (isCore) return stringView(key, length, reload);
      const family = FAMILIES[kind];  // During an upgrade, another node may hold a newer type.
      return family ? h('div', {}, ...await family.view(key, state, reload)) : empty('The console cannot show this type');
    }
    return [
      h('header', {}, h('div', 'title', typeBadge(kind), title),
          h('div', 'aside', button('Reload', reload), button('Expiry', () => changeTtl(key, ttlMs, reload)), button('Delete key', remove, 'danger'))),
      facts(figures), h('div', 'value', await view().catch(problem)),
    ];
  });
  reload();
}

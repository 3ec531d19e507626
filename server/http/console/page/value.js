// One key: its facts, its time to live, and its value in pages.
import {escaped, readable} from './bytes.js';
import {COLLECTIONS, editor} from './collections.js';
import {ask, badge, button, empty, field, fill, form, h, input, pending, problem, show, table} from './dom.js';
import * as format from './format.js';
import {Cut, Failure, checked, onKeys, pipeline, session} from './server.js';

const STRING_PAGE_BYTES = 65536;
const CELL_CHARACTERS = 300;
/** @type {Record<string, string | undefined>} By the reply of TYPE. */
const FAMILY_COMMANDS = {
  'ReJSON-RL': 'JSON.GET', 'MBbloom--': 'BF.INFO', 'MBbloomCF': 'CF.INFO', 'CMSk-TYPE': 'CMS.INFO', 'TopK-TYPE': 'TOPK.INFO',
  'TDIS-TYPE': 'TDIGEST.INFO', 'vectorset': 'VINFO',
};

/** @param {Bytes} key @param {number} size @param {() => Promise<unknown>} reload */
function stringView(key, size, reload) {
  const box = pending();
  const pages = Math.max(1, Math.ceil(size / STRING_PAGE_BYTES));

  /** @param {number} page @returns {Promise<void>} */
  const load = (page) => show(box, async () => {
    const first = page * STRING_PAGE_BYTES;
    const [bytes] = await onKeys(['GETRANGE', key, first, first + STRING_PAGE_BYTES - 1]);
    const label = pages === 1 ? 'Value' : `Bytes ${format.count(first)} to ${format.count(first + bytes.length - 1)}`;
    const value = editor(label, bytes, 16);
    const outcome = h('div', {role: 'status'});
    async function save() {
      try {
        const edited = value.read();
        if (pages > 1 && edited.length !== bytes.length) {
          throw new Failure(`A page of a long value must keep its size of ${format.count(bytes.length)} bytes, but has ${format.count(edited.length)}.`);
        }
        const [now] = await onKeys(['GETRANGE', key, first, first + STRING_PAGE_BYTES - (pages > 1 ? 1 : 0)]);
        if (now !== bytes) throw new Failure('The value has changed since it was loaded. Reload it, and try again.');
        await onKeys(pages > 1 ? ['SETRANGE', key, first, edited] : ['SET', key, edited, 'XX', 'KEEPTTL']);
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

/** @param {Bytes | Cut} cell */
function cellView(cell) {
  const bytes = cell instanceof Cut ? cell.start : cell;
  const text = readable(bytes);
  const isLong = text.length > CELL_CHARACTERS;
  const all = () => ask(cell instanceof Cut ? `The first ${format.size(bytes.length)} of ${format.size(cell.size)}` : format.size(bytes.length),
      [h('pre', {class: 'scroll', tabindex: '0'}, text)], 'Close', async () => {});
  return h('span', 'cell', text.slice(0, CELL_CHARACTERS), isLong && button(`… ${format.size(cell instanceof Cut ? cell.size : bytes.length)}`, all, 'quiet'));
}

/**
 * @param {Bytes} key
 * @param {import('./collections.js').Collection} type
 * @param {(string | null)[]} starts Of the pages so far.
 * @param {() => Promise<unknown>} reload
 */
async function collectionView(key, type, starts, reload) {
  const {rows, next} = await type.read(key, starts[starts.length - 1]);

  /** @param {import('./collections.js').Row} row */
  const summaryOf = (row) => h('dl', {}, ...row.map((cell, i) => h('div', {}, h('dt', {}, type.columns[i]), h('dd', {}, cellView(cell)))));

  /** @param {import('./collections.js').Row} row */
  function actions(row) {
    if (row[0] instanceof Cut) return '';
    const cells = /** @type {Bytes[]} */ (row);
    const {edit} = type;
    const change = edit && !(row[edit.column] instanceof Cut) && button('Edit', () => {
      const value = editor(type.columns[edit.column], cells[edit.column], 8);
      ask(`Edit the ${type.noun}`, [edit.column > 0 && summaryOf(row.slice(0, 1)), value.element], 'Save', () => edit.run(key, cells, value.read()).then(reload));
    }, 'quiet');
    const remove = () => ask(`Delete this ${type.noun}?`, [summaryOf(row)], 'Delete', () => type.remove(key, cells).then(reload), 'danger');
    return h('span', {}, change ?? null, button('Delete', remove, 'quiet'));
  }
  function add() {
    const editors = type.inputs.map((label) => editor(label, ''));
    ask(`New ${type.noun}`, editors.map((each) => each.element), 'Add', async () => {
      const [reply] = await onKeys(type.add(key, editors.map((each) => each.read())));
      if (reply === 0) throw new Failure(`This ${type.noun} exists already.`);
      await reload();
    });
  }
  const [previous, further] = [button('Previous', () => starts.pop() && reload()), button('Next', () => starts.push(next) && reload())];
  previous.disabled = starts.length === 1;
  further.disabled = next === null;
  return h('div', {}, rows.length === 0 ? empty('Nothing on this page') : table([...type.columns, '>'], rows.map((row) => [...row.map(cellView), actions(row)])),
      h('footer', {}, h('span', 'muted', `Page ${starts.length}`), previous, further, button(`Add ${type.noun}`, add, 'primary')));
}

// Shows a document's text, or the facts of another family's value.
/** @param {Bytes} key @param {string} kind */
async function familyView(key, kind) {
  const command = FAMILY_COMMANDS[kind];
  if (command === undefined) return empty('The console cannot show this type');
  const [reply] = await onKeys([command, key]);
  if (!Array.isArray(reply)) return h('div', 'padded', cellView(reply ?? ''));
  const names = reply.filter((_, i) => i % 2 === 0);
  return table(['Name', 'Value'], names.map((name, i) => [String(name), String(reply[2 * i + 1])]));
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
  /** @type {(string | null)[]} */
  const starts = [null];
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
    const facts = isCore ? [[type ? 'Elements' : 'Length', type ? format.count(length) : format.size(length)]] : [];
    if (typeof memory === 'number') facts.push(['Memory', format.size(memory)]);
    if (typeof ttlMs === 'number') facts.push(['Expires', ttlMs < 0 ? 'never' : `in ${format.seconds(ttlMs / 1000)}`]);
    if (Array.isArray(tags) && tags.length > 0) facts.push(['Tags', tags.map(escaped).join(', ')]);
    return [
      h('header', {}, h('div', 'title', badge(kind, `type-${kind}`), title),
          h('div', 'aside', button('Reload', reload), button('Expiry', () => changeTtl(key, ttlMs, reload)), button('Delete key', remove, 'danger'))),
      h('dl', {}, ...facts.map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, value)))),
      await (type ? collectionView(key, type, starts, reload) : isCore ? stringView(key, length, reload) : familyView(key, kind)).catch(problem),
    ];
  });
  reload();
}

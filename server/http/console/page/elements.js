// The table of a value's elements, and the cell that shows any stored bytes.
import {readable} from './bytes.js';
import {editor} from './collections.js';
import {ask, button, empty, facts, h, table} from './dom.js';
import * as format from './format.js';
import {guardedWrite} from './guarded_write.js';
import {Cut, Failure} from './server.js';

const CELL_CHARACTERS = 300;

/** @param {Bytes | Cut} cell */
export function cellView(cell) {
  const bytes = cell instanceof Cut ? cell.start : cell;
  const text = readable(bytes);
  const isLong = text.length > CELL_CHARACTERS;
  const all = () => ask(cell instanceof Cut ? `The first ${format.size(bytes.length)} of ${format.size(cell.size)}` : format.size(bytes.length),
      [h('pre', {class: 'scroll', tabindex: '0'}, text)], 'Close', async () => {});
  return h('span', 'cell', text.slice(0, CELL_CHARACTERS), isLong && button(`… ${format.size(cell instanceof Cut ? cell.size : bytes.length)}`, all, 'quiet'));
}

/**
 * @param {Bytes} key
 * @param {import('./collections.js').Elements | import('./collections.js').Collection} type
 * @param {(string | null)[]} starts Of the pages so far.
 * @param {() => Promise<unknown>} reload
 */
export async function collectionView(key, type, starts, reload) {
  const {rows, next} = await type.read(key, starts[starts.length - 1]);

  /** @param {import('./collections.js').Row} row */
  const summaryOf = (row) => facts(row.map((cell, i) => [type.columns[i], cellView(cell)]));

  /** @param {import('./collections.js').Row} row */
  function actions(row) {
    if (row[0] instanceof Cut) return '';
    const cells = /** @type {Bytes[]} */ (row);
    const {edit} = type;
    const change = edit && !(row[edit.column] instanceof Cut) && button('Edit', () => {
      const value = editor(type.columns[edit.column], cells[edit.column], 8);
      ask(`Edit the ${type.noun}`, [edit.column > 0 && summaryOf(row.slice(0, 1)), value.element], 'Save', () => edit.run(key, cells, value.read()).then(reload));
    }, 'quiet edit');
    const remove = () => ask(`Delete this ${type.noun}?`, [summaryOf(row)], 'Delete', () => type.remove(key, cells).then(reload), 'danger');
    return h('span', {}, change ?? null, button('Delete', remove, 'quiet remove'));
  }
  /** @param {import('./collections.js').Collection} collection */
  function add(collection) {
    const editors = collection.inputs.map((label) => editor(label, ''));
    ask(`New ${type.noun}`, editors.map((each) => each.element), 'Add', async () => {
      // A key that has expired meanwhile would come back without its time to live.
      const reply = await guardedWrite(key, [{read: ['EXISTS'], shown: 1}], collection.add(editors.map((each) => each.read())));
      if (reply === 0) throw new Failure(`This ${type.noun} exists already.`);
      await reload();
    });
  }
  const [previous, further] = [button('Previous', () => starts.pop() && reload()), button('Next', () => starts.push(next) && reload())];
  previous.disabled = starts.length === 1;
  further.disabled = next === null;
  return h('div', {}, rows.length === 0 ? empty('Nothing on this page') : table([...type.columns, '>'], rows.map((row) => [...row.map(cellView), actions(row)])),
      h('footer', {}, h('span', 'muted', `Page ${starts.length}`), previous, further, 'add' in type && button(`Add ${type.noun}`, () => add(type), 'primary add')));
}

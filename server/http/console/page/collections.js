// How the five types with elements are read in pages and changed, and the editor of one value.
import {escaped, fromText, plainText, unescaped} from './bytes.js';
import {h} from './dom.js';
import {guardedWrite} from './guarded_write.js';
import {Cut, checked, onKeys, pipeline, session} from './server.js';

/** @typedef {import('./server.js').Command} Command */
/** @typedef {(Bytes | Cut)[]} Row */
/**
 * @typedef {object} Collection
 * @property {string} length The command that counts the elements.
 * @property {string} noun
 * @property {string[]} columns The first one identifies an element.
 * @property {string[]} inputs What a new element consists of.
 * @property {(key: Bytes, from: string | null) => Promise<{rows: Row[], next: string | null}>} read
 * @property {(values: Bytes[]) => Command} add Without the key. Its reply is 0 if the element exists.
 * @property {(key: Bytes, row: Bytes[]) => Promise<unknown>} remove
 * @property {{column: number, run: (key: Bytes, row: Bytes[], value: Bytes) => Promise<unknown>}} [edit]
 */
/** @typedef {Omit<Collection, 'length' | 'inputs' | 'add'>} Elements Of a type to which the console adds nothing. */

export const PAGE = 50;

/** @param {any[]} flat @returns {Row[]} */
export const pairsOf = (flat) => Array.from({length: flat.length / 2}, (_, i) => flat.slice(2 * i, 2 * i + 2));

/** @param {string} command @param {(flat: any[]) => Row[]} rowsOf @returns {Collection['read']} */
const scanning = (command, rowsOf) => async (key, from) => {
  const [[cursor, flat]] = await onKeys([command, key, from ?? '0', 'COUNT', PAGE]);
  return {rows: rowsOf(flat), next: cursor === '0' ? null : cursor};
};

/**
 * Reads one element more than it shows, to learn whether there is another page. Numbers come as Words, in the server's spelling.
 * @param {string} command
 * @param {string[]} options
 * @param {(element: any, index: number) => Row} rowOf
 * @returns {Collection['read']}
 */
const ranging = (command, options, rowOf) => async (key, from) => {
  const first = Number(from);
  const [elements] = await pipeline([[command, key, first, first + PAGE, ...options]], {database: session.database, exact: true});
  const rows = /** @type {any[]} */ (checked(elements)).map((element, i) => rowOf(element, first + i));
  return {rows: rows.slice(0, PAGE), next: rows.length > PAGE ? String(first + PAGE) : null};
};

/**
 * Runs the writes if the command, with the row's first cell, still returns its second cell.
 * @param {string} command
 * @param {Bytes} key
 * @param {Row} row
 * @param {Command[]} writes
 */
const ifAsShown = (command, key, [name, shown], ...writes) => guardedWrite(key, [{read: [command, String(name)], shown}], ...writes);

/** @type {Record<string, Collection>} */
export const COLLECTIONS = {
  hash: {
    length: 'HLEN', noun: 'field', columns: ['Field', 'Value'], inputs: ['Field', 'Value'],
    read: scanning('HSCAN', pairsOf),
    add: ([name, value]) => ['HSETNX', name, value],
    remove: (key, row) => ifAsShown('HGET', key, row, ['HDEL', row[0]]),
    // HSET would clear the field's own deadline.
    edit: {column: 1, run: (key, row, value) => ifAsShown('HGET', key, row, ['HSETEX', 'KEEPTTL', 'FIELDS', 1, row[0], value])},
  },
  list: {
    length: 'LLEN', noun: 'element', columns: ['Index', 'Element'], inputs: ['Element'],
    read: ranging('LRANGE', [], (element, index) => [String(index), element]),
    add: ([element]) => ['RPUSH', element],
    remove(key, row) {
      const mark = `deleted-${crypto.getRandomValues(new Uint32Array(4)).join('-')}`;  // No command removes by index.
      return ifAsShown('LINDEX', key, row, ['LSET', row[0], mark], ['LREM', 1, mark]);
    },
    edit: {column: 1, run: (key, row, value) => ifAsShown('LINDEX', key, row, ['LSET', row[0], value])},
  },
  set: {
    length: 'SCARD', noun: 'member', columns: ['Member'], inputs: ['Member'],
    read: scanning('SSCAN', (flat) => flat.map((member) => [member])),
    add: ([member]) => ['SADD', member],
    remove: (key, [member]) => onKeys(['SREM', key, member]),
    // Adding comes first, because a set that becomes empty loses its time to live.
    edit: {column: 0, run: async (key, [old], member) => old === member || ifAsShown('SISMEMBER', key, [old, '1'], ['SADD', member], ['SREM', old])},
  },
  zset: {
    length: 'ZCARD', noun: 'member', columns: ['Member', 'Score'], inputs: ['Member', 'Score'],
    read: ranging('ZRANGE', ['WITHSCORES'], ([member, score]) => [member, score.text]),
    add: ([member, score]) => ['ZADD', 'NX', score.trim(), member],
    remove: (key, row) => ifAsShown('ZSCORE', key, row, ['ZREM', row[0]]),
    edit: {column: 1, run: (key, row, score) => ifAsShown('ZSCORE', key, row, ['ZADD', score.trim(), row[0]])},
  },
  stream: {
    length: 'XLEN', noun: 'entry', columns: ['ID', 'Fields'], inputs: ['Field', 'Value'],
    async read(key, from) {
      /** @type {[string, (Bytes | Cut)[]][]} */
      const entries = (await onKeys(['XREVRANGE', key, from ?? '+', '-', 'COUNT', PAGE + 1]))[0];
      const line = (/** @type {Row} */ pair) => pair.map((cell) => cell instanceof Cut ? cell.start : cell).join(': ');
      return {rows: entries.slice(0, PAGE).map(([id, flat]) => [id, pairsOf(flat).map(line).join('\n')]), next: entries[PAGE]?.[0] ?? null};
    },
    add: ([name, value]) => ['XADD', '*', name, value],
    remove: (key, [id]) => onKeys(['XDEL', key, id]),
  },
};

/**
 * A text area for any bytes. What is not plain text is edited with escapes.
 * @param {string} label
 * @param {Bytes} bytes
 */
export function editor(label, bytes, rows = 3) {
  const text = plainText(bytes);
  const area = h('textarea', {rows: String(rows), spellcheck: 'false', 'aria-label': label});
  const escapes = h('input', {type: 'checkbox'});
  area.value = text ?? escaped(bytes);
  escapes.checked = text === null;
  escapes.addEventListener('change', () => {
    const converted = escapes.checked ? escaped(fromText(area.value)) : plainText(unescaped(area.value));
    if (converted === null) escapes.checked = true;
    else area.value = converted;
  });
  return {
    element: h('div', 'field', h('div', 'bar', h('span', {}, label), h('label', 'inline', escapes, 'Binary, as \\xNN')), area),
    area,
    read: () => escapes.checked ? unescaped(area.value) : fromText(area.value),
  };
}

// How the five types with elements are read in pages and changed, and the editor of one value.
import {escaped, fromText, plainText, unescaped} from './bytes.js';
import {h} from './dom.js';
import {Cut, Failure, checked, onKeys} from './server.js';

/** @typedef {import('./server.js').Command} Command */
/** @typedef {(Bytes | Cut)[]} Row */
/**
 * @typedef {object} Collection
 * @property {string} length The command that counts the elements.
 * @property {string} noun
 * @property {string[]} columns The first one identifies an element.
 * @property {string[]} inputs What a new element consists of.
 * @property {(key: Bytes, from: string | null) => Promise<{rows: Row[], next: string | null}>} read
 * @property {(key: Bytes, values: Bytes[]) => Command} add Its reply is 0 if the element exists.
 * @property {(key: Bytes, row: Bytes[]) => Promise<unknown>} remove
 * @property {{column: number, run: (key: Bytes, row: Bytes[], value: Bytes) => Promise<unknown>}} [edit]
 */
/** @typedef {Omit<Collection, 'length' | 'inputs' | 'add'>} Elements Of a type to which the console adds nothing. */

export const PAGE = 50;

/** @param {any[]} flat @returns {Row[]} */
export const pairsOf = (flat) => Array.from({length: flat.length / 2}, (_, i) => flat.slice(2 * i, 2 * i + 2));

/** @param {Command[]} commands */
async function atomically(...commands) {
  (await onKeys(['MULTI'], ...commands, ['EXEC'])).at(-1).forEach(checked);
}

/** @param {string} command @param {(flat: any[]) => Row[]} rowsOf @returns {Collection['read']} */
const scanning = (command, rowsOf) => async (key, from) => {
  const [[cursor, flat]] = await onKeys([command, key, from ?? '0', 'COUNT', PAGE]);
  return {rows: rowsOf(flat), next: cursor === '0' ? null : cursor};
};

/**
 * Reads one element more than it shows, to learn whether there is another page.
 * @param {string} command
 * @param {string[]} options
 * @param {(element: any, index: number) => Row} rowOf
 * @returns {Collection['read']}
 */
const ranging = (command, options, rowOf) => async (key, from) => {
  const first = Number(from);
  const [elements] = await onKeys([command, key, first, first + PAGE, ...options]);
  const rows = /** @type {any[]} */ (elements).map((element, i) => rowOf(element, first + i));
  return {rows: rows.slice(0, PAGE), next: rows.length > PAGE ? String(first + PAGE) : null};
};

/**
 * A push or pop shifts the indexes of a list, so look again before changing an element by its index.
 * @param {Bytes} key
 * @param {Row} row
 */
async function checkInPlace(key, [index, shown]) {
  const [now] = await onKeys(['LINDEX', key, String(index)]);
  if (JSON.stringify(now) !== JSON.stringify(shown)) throw new Failure('The list has changed. Reload it, and try again.');
}

/** @type {Record<string, Collection>} */
export const COLLECTIONS = {
  hash: {
    length: 'HLEN', noun: 'field', columns: ['Field', 'Value'], inputs: ['Field', 'Value'],
    read: scanning('HSCAN', pairsOf),
    add: (key, [name, value]) => ['HSETNX', key, name, value],
    remove: (key, [name]) => onKeys(['HDEL', key, name]),
    edit: {
      column: 1,
      async run(key, [name], value) {
        // HSET clears a field's own deadline. A user who may not read that deadline can still edit.
        const [[deadline]] = await onKeys(['HPEXPIRETIME', key, 'FIELDS', 1, name]).catch(() => [[-1]]);
        const write = ['HSET', key, name, value];
        await (deadline > 0 ? atomically(write, ['HPEXPIREAT', key, deadline, 'FIELDS', 1, name]) : onKeys(write));
      },
    },
  },
  list: {
    length: 'LLEN', noun: 'element', columns: ['Index', 'Element'], inputs: ['Element'],
    read: ranging('LRANGE', [], (element, index) => [String(index), element]),
    add: (key, [element]) => ['RPUSH', key, element],
    async remove(key, row) {
      await checkInPlace(key, row);
      const mark = `deleted-${crypto.getRandomValues(new Uint32Array(4)).join('-')}`;  // No command removes by index.
      await atomically(['LSET', key, row[0], mark], ['LREM', key, 1, mark]);
    },
    edit: {column: 1, run: (key, row, value) => checkInPlace(key, row).then(() => onKeys(['LSET', key, row[0], value]))},
  },
  set: {
    length: 'SCARD', noun: 'member', columns: ['Member'], inputs: ['Member'],
    read: scanning('SSCAN', (flat) => flat.map((member) => [member])),
    add: (key, [member]) => ['SADD', key, member],
    remove: (key, [member]) => onKeys(['SREM', key, member]),
    // Adding comes first, because a set that becomes empty loses its time to live.
    edit: {column: 0, run: async (key, [old], member) => old === member || atomically(['SADD', key, member], ['SREM', key, old])},
  },
  zset: {
    length: 'ZCARD', noun: 'member', columns: ['Member', 'Score'], inputs: ['Member', 'Score'],
    read: ranging('ZRANGE', ['WITHSCORES'], ([member, score]) => [member, String(score).replace('Infinity', 'inf')]),
    add: (key, [member, score]) => ['ZADD', key, 'NX', score.trim(), member],
    remove: (key, [member]) => onKeys(['ZREM', key, member]),
    edit: {column: 1, run: (key, [member], score) => onKeys(['ZADD', key, 'XX', score.trim(), member])},
  },
  stream: {
    length: 'XLEN', noun: 'entry', columns: ['ID', 'Fields'], inputs: ['Field', 'Value'],
    async read(key, from) {
      /** @type {[string, (Bytes | Cut)[]][]} */
      const entries = (await onKeys(['XREVRANGE', key, from ?? '+', '-', 'COUNT', PAGE + 1]))[0];
      const line = (/** @type {Row} */ pair) => pair.map((cell) => cell instanceof Cut ? cell.start : cell).join(': ');
      return {rows: entries.slice(0, PAGE).map(([id, flat]) => [id, pairsOf(flat).map(line).join('\n')]), next: entries[PAGE]?.[0] ?? null};
    },
    add: (key, [name, value]) => ['XADD', key, '*', name, value],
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

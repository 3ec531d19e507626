// Reads a JSON document in parts, and changes a part only if it still is what was read.
// Values stay text: JSON.parse would round integers beyond 2^53, turn 1.0 into 1, and reorder members.
import {PAGE} from './collections.js';
import {guardedWrite} from './guarded_write.js';
import {Cut, Failure, onKeys} from './server.js';

// A value within both limits is read whole, with everything in it.
const WHOLE_BYTES_MAX = 64 << 10;
const WHOLE_CHILDREN_MAX = 10000;
// JSON.OBJKEYS has no pages.
const NAMES_MAX = 50000;
// The values that identify a large array element must fit into a request.
const LANDMARK_BYTES_MAX = 256;
const TOKEN = /"[^"\\]*(?:\\[^][^"\\]*)*"|\{\}|\[\]|[{}[\],:]|[^"{}[\],:]+/g;
/** @type {Record<string, string>} By the first character of a value. */
const KINDS = {'{': 'object', '[': 'array', '"': 'string', 't': 'boolean', 'f': 'boolean', 'n': 'null'};
/** @type {Record<string, string>} */
const LENGTH_COMMANDS = {object: 'JSON.OBJLEN', array: 'JSON.ARRLEN', string: 'JSON.STRLEN'};

/** @typedef {import('./guarded_write.js').Check} Check */
/** @typedef {{key: Bytes, path: Bytes, parent: Part | null, name: Bytes | number}} Address An element's name is its index. */
/**
 * `text` is null for a large value. `length` counts children, or the bytes of a large string.
 * `landmarks` are the short children of a large value that were read last.
 * @typedef {Address & {kind: string, text: Bytes | null, length: number, landmarks?: Part[]}} Part
 */

/** @param {Part} parent @param {Bytes | number} name @returns {Address} */
function addressOf(parent, name) {
  const selector = typeof name === 'number' ? name : `"${name.replace(/["\\]/g, '\\$&')}"`;  // A path has no other escapes.
  return {key: parent.key, path: `${parent.path}[${selector}]`, parent, name};
}

/**
 * The names and texts of a value's children.
 * @param {Bytes} text As JSON.GET writes it: without white space, and with escapes only for ASCII.
 */
function split(text) {
  /** @type {Map<Bytes | number, Bytes>} */
  const children = new Map();
  let [depth, start, name] = [0, 1, ''];
  for (const {0: token, index = 0} of text.matchAll(TOKEN)) {
    if (depth === 1 && [':', ',', '}', ']'].includes(token)) {
      if (token === ':') name = JSON.parse(text.slice(start, index));
      else children.set(text[0] === '{' ? name : children.size, text.slice(start, index));
      start = index + 1;
    }
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') depth--;
  }
  return children;
}

/** @param {Bytes} text As for `split`. */
export function indented(text) {
  let depth = 0;
  const line = (/** @type {number} */ step) => `\n${'  '.repeat(depth += step)}`;
  const lines = text.replace(TOKEN, (token) => {
    if (token === '{' || token === '[') return token + line(1);
    if (token === '}' || token === ']') return line(-1) + token;
    return token === ',' ? token + line(0) : token === ':' ? ': ' : token;
  });
  return lines.length > 8 * WHOLE_BYTES_MAX ? text : lines;  // The edited text must fit into a request.
}

/** @param {Address} address @param {Bytes} text @returns {Part} */
const wholePart = (address, text) => ({...address, kind: KINDS[text[0]] ?? 'number', text, length: split(text).size});

/**
 * Leaves out the addresses without a value. Lengths come first, because measuring a value's memory walks through it.
 * @param {Address[]} addresses
 */
async function readParts(addresses) {
  const kinds = await onKeys(...addresses.map(({key, path}) => ['JSON.TYPE', key, path]));
  /** @type {Part[]} */
  const parts = addresses.map((address, i) => ({...address, kind: kinds[i].flat()[0], text: null, length: 0})).filter((part) => part.kind);
  const counted = parts.filter((part) => LENGTH_COMMANDS[part.kind]);
  const lengths = await onKeys(...counted.map(({kind, key, path}) => [LENGTH_COMMANDS[kind], key, path]));
  counted.forEach((part, i) => part.length = lengths[i][0] ?? 0);
  const short = parts.filter((part) => part.kind === 'string' || part.length <= WHOLE_CHILDREN_MAX);
  const sizes = await onKeys(...short.map(({key, path}) => ['JSON.DEBUG', 'MEMORY', key, path]));
  const small = short.filter((_, i) => sizes[i][0] <= WHOLE_BYTES_MAX);
  const texts = await onKeys(...small.map(({key, path}) => ['JSON.GET', key, path]));
  return parts.map((part) => {
    const matches = texts[small.indexOf(part)];
    return typeof matches === 'string' && matches !== '[]' ? wholePart(part, matches.slice(1, -1)) : part;
  });
}

/** @param {Bytes} key @returns {Promise<Part | undefined>} */
export const readRoot = async (key) => (await readParts([{key, path: '$', parent: null, name: '$'}]))[0];

/** @param {Part} part */
export const isListable = (part) => part.kind === 'array' || part.length <= NAMES_MAX;

/** @param {Part} parent A large value. @param {number | Bytes} from @returns {Promise<(number | Bytes)[]>} */
async function namesOf(parent, from) {
  if (typeof from !== 'number') return [from];
  if (parent.kind === 'array') return Array.from({length: PAGE}, (_, i) => from + i);
  if (!isListable(parent)) return [];
  /** @type {(Bytes | Cut)[]} */
  const names = (await onKeys(['JSON.OBJKEYS', parent.key, parent.path]))[0][0] ?? [];
  return names.slice(from, from + PAGE).map(String);
}

/**
 * Reads a page of children, or one member.
 * @param {Part} parent
 * @param {number | Bytes} from The position of the page's first child, or the member's name.
 */
export async function readChildren(parent, from) {
  if (parent.text !== null) {
    const all = [...split(parent.text)];
    const chosen = typeof from === 'number' ? all.slice(from, from + PAGE) : all.filter(([name]) => name === from);
    return chosen.map(([name, text]) => wholePart(addressOf(parent, name), text));
  }
  const children = await readParts((await namesOf(parent, from)).map((name) => addressOf(parent, name)));
  parent.landmarks = children.filter(({text}) => text !== null && text.length <= LANDMARK_BYTES_MAX);
  return children;
}

/** @param {Part} part A large string. @returns {Promise<Bytes | Cut>} */
export const readString = async ({key, path}) => (await onKeys(['JSON.RESP', key, path]))[0]?.[0] ?? '';

/** @param {Part} part @returns {Check} */
const sameText = (part) => ({read: ['JSON.GET', part.path], shown: `[${part.text}]`});

/**
 * An insertion into an array makes a path name another element, which may hold an equal value. So the outermost element
 * around the part must be unchanged. If an element is too large to compare, its array must have the same length,
 * and the element the same landmarks.
 * @param {Part} part
 * @param {Check} own The check of the part itself.
 */
function checksFor(part, own) {
  let checks = [own];
  for (let each = part; each.parent; each = each.parent) {
    if (each.parent.kind !== 'array') continue;
    if (each.text === null) checks.push({read: ['JSON.ARRLEN', each.parent.path], shown: each.parent.length}, ...(each.landmarks ?? []).map(sameText));
    else checks = [sameText(each)];
  }
  return checks;
}

/** @param {Part} part @param {Check} own @param {import('./server.js').Command} command Without its key. */
async function write(part, own, command) {
  if (await guardedWrite(part.key, checksFor(part, own), command) === null) throw new Failure('This member exists already.');
}

/** @param {Part} part @param {Bytes} text */
export const replace = (part, text) => write(part, sameText(part), ['JSON.SET', part.path, text]);

/** @param {Part} part */
export const remove = (part) => write(part, sameText(part), ['JSON.DEL', part.path]);

/** @param {Part} parent @param {Bytes} name Ignored for an array. @param {Bytes} text */
export const add = (parent, name, text) => write(parent, {read: ['JSON.TYPE', parent.path], shown: parent.kind},
    parent.kind === 'array' ? ['JSON.ARRAPPEND', parent.path, text] : ['JSON.SET', addressOf(parent, name).path, text, 'NX']);

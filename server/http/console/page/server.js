// Sends commands to the node that served the page. server/http/console/run_request.h describes the request.
import {fromArray, readable, toArray} from './bytes.js';

const TIMEOUT_MS = 60000;

/** An error reply, or a request that was refused or lost. `status` is that of HTTP, or 0 without a response. */
export class Failure extends Error {
  /** @param {string} message @param {number} status */
  constructor(message, status = 200) {
    super(message);
    this.status = status;
  }
}

/** The start of a string that is too long for the console. */
export class Cut {
  /** @param {Bytes} start @param {number} size */
  constructor(start, size) {
    this.start = start;
    this.size = size;
  }

  /** As the name of an item in a map. */
  toString() {
    return this.start;
  }
}

/** A reply such as OK, where the caller has asked to tell it from a string. */
export class Word {
  /** @param {string} text */
  constructor(text) {
    this.text = text;
  }
}

export const session = {
  /**
   * Kept in memory only, where no other page of this origin can read it.
   * @type {{user: string, password: string} | null}
   */
  login: null,
  showsData: false,
  database: 0,
  onLoggedOut: () => {},
};

/**
 * With `exact`, maps keep their order as a Map, and numbers and simple strings become Words.
 * @param {Bytes} wire
 * @param {boolean} exact
 * @returns {any[]}
 */
function parseReplies(wire, exact) {
  let at = 0;
  /** @returns {any} */
  function next() {
    const end = wire.indexOf('\r\n', at);
    const [type, line] = [wire[at], wire.slice(at + 1, end)];
    const size = Number(line);
    at = end + 2;
    if (type === '_' || ('$*'.includes(type) && size < 0)) return null;
    if (type === '-') return new Failure(readable(line));
    if (type === '/') return new Cut(next(), size);
    if (type === '*' || type === '~') return Array.from({length: size}, next);
    if (type === '%') {
      const pairs = Array.from({length: size}, () => /** @type {[any, any]} */ ([next(), next()]));
      return exact ? new Map(pairs) : Object.fromEntries(pairs);
    }
    if (type === '$' || type === '=') {
      at += size + 2;
      return wire.slice(end + (type === '=' ? 6 : 2), at - 2);  // A verbatim string begins with "txt:".
    }
    if (exact) return new Word(type === ':' ? `(integer) ${line}` : readable(line));
    if (type === '#') return line === 't';
    return type === ':' || type === ',' ? Number(line.replace('inf', 'Infinity')) : line;
  }
  const replies = [];
  while (at < wire.length) replies.push(next());
  return replies;
}

/** @typedef {(Bytes | number)[]} Command */

/**
 * Runs the commands on one connection. An error reply is returned as a Failure, and a failed request throws one.
 * @param {Command[]} commands
 * @param {{database?: number, exact?: boolean, dryRun?: boolean}} options
 */
export async function pipeline(commands, {database = 0, exact = false, dryRun = false} = {}) {
  const bulk = (/** @type {Bytes | number} */ word) => `$${String(word).length}\r\n${word}\r\n`;
  const body = toArray(commands.map((words) => `*${words.length}\r\n${words.map(bulk).join('')}`).join(''));
  if (body.length > 1 << 20) throw new Failure('The console sends at most 1 MiB at a time.', 413);
  const headers = new Headers({'X-Console': '1', 'X-Console-Database': String(database)});
  if (dryRun) headers.set('X-Console-Dry-Run', '1');
  const {login} = session;
  if (login) {
    headers.set('X-Console-User', encodeURIComponent(login.user));
    headers.set('X-Console-Password', encodeURIComponent(login.password));
  }
  const abort = new AbortController();
  const timer = setTimeout(() => abort.abort(), TIMEOUT_MS);
  let response, wire;
  try {
    response = await fetch('console/run', {method: 'POST', headers, body, signal: abort.signal});
    wire = fromArray(new Uint8Array(await response.arrayBuffer()));
  } catch {
    throw new Failure('This node does not answer.', 0);
  } finally {
    clearTimeout(timer);
  }
  if (login !== session.login) throw new Failure('The login has changed.');
  if (response.status === 401) session.onLoggedOut();
  if (!response.ok) throw new Failure(readable(wire.trim().slice(0, 500)), response.status);
  session.showsData = response.headers.get('X-Console-Data') === 'yes';
  return parseReplies(wire, exact);
}

/**
 * Whether the user may send each of the commands through the console. None of them runs.
 * @param {Command[]} commands
 * @returns {Promise<boolean[]>}
 */
export const may = (...commands) => pipeline(commands, {dryRun: true});

/**
 * Throws the reply if it is an error.
 * @param {any} reply
 */
export function checked(reply) {
  if (reply instanceof Failure) throw reply;
  return reply;
}

/**
 * Runs one command, and throws an error reply.
 * @param {Command} command
 */
export const call = async (...command) => checked((await pipeline([command]))[0]);

/**
 * Runs commands in the chosen database, and throws the first error reply.
 * @param {Command[]} commands
 */
export const onKeys = async (...commands) => (await pipeline(commands, {database: session.database})).map(checked);

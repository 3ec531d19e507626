// The Command line page, with history, completion and help from COMMAND DOCS.
import {escaped, fromText, plainText} from './bytes.js';
import {ask, fill, form, h, input} from './dom.js';
import * as format from './format.js';
import {Cut, Failure, Word, call, pipeline, session} from './server.js';

const HISTORY_MAX = 200;
const LINES_MAX = 2000;
const WORD = /\s*(?:"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'|([^\s"']\S*))(?=\s|$)/y;
const DANGEROUS = ['FLUSHALL', 'FLUSHDB', 'SHUTDOWN', 'SWAPDB', 'REPLICAOF', 'SLAVEOF'];
/** @type {Record<string, string>} */
const ESCAPES = {n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07'};

/**
 * In memory only, because commands may hold passwords.
 * @type {string[]}
 */
const typed = [];
export const forgetHistory = () => typed.splice(0);

/**
 * Splits a line as redis-cli does.
 * @param {string} line
 * @returns {Bytes[]}
 */
function wordsOf(line) {
  const words = [];
  for (WORD.lastIndex = 0; WORD.lastIndex < line.length;) {
    const match = WORD.exec(line);
    if (!match) throw new Failure('A quote is not closed, or no space follows it.');
    const [, double, single, bare] = match;
    if (double === undefined) words.push(fromText(bare ?? single.replaceAll('\\\'', '\'')));
    else words.push(fromText(double).replace(/\\x([0-9a-fA-F]{2})|\\(.)/g, (_, hex, c) => hex ? String.fromCharCode(parseInt(hex, 16)) : ESCAPES[c] ?? c));
  }
  return words;
}

/**
 * Writes a reply as redis-cli does.
 * @param {any} reply
 * @returns {string[]}
 */
function linesOf(reply) {
  if (reply === null) return ['(nil)'];
  if (reply instanceof Failure) return [`(error) ${reply.message}`];
  if (reply instanceof Word) return [reply.text];
  if (reply instanceof Cut) return [...linesOf(reply.start), `(the first ${format.size(reply.start.length)} of ${format.size(reply.size)})`];
  if (typeof reply === 'string') {
    const text = reply.includes('\n') ? plainText(reply.replaceAll('\r\n', '\n')) : null;
    return text === null ? [`"${escaped(reply).replaceAll('"', '\\"')}"`] : text.trimEnd().split('\n');
  }
  const items = [...reply];
  if (items.length === 0) return ['(empty)'];
  return items.slice(0, LINES_MAX).flatMap((item, i) => {
    const number = String(i + 1).padStart(String(items.length).length);
    const label = reply instanceof Map ? `${number}# ${linesOf(item[0])[0]} => ` : `${number}) `;
    return linesOf(reply instanceof Map ? item[1] : item).map((line, j) => (j === 0 ? label : ' '.repeat(label.length)) + line);
  });
}

/** @param {CommandArgument} argument @returns {string} */
function syntaxOf({name, type, token, flags = [], arguments: parts = []}) {
  const inner = parts.map(syntaxOf).join(type === 'oneof' ? ' | ' : ' ') || (type === 'pure-token' ? '' : name);
  const repeated = flags.includes('multiple') ? `${inner} …` : inner;
  const whole = [token, repeated].filter(Boolean).join(' ');
  if (flags.includes('optional')) return `[${whole}]`;
  return type === 'oneof' ? `<${whole}>` : whole;
}

/**
 * By upper-case name, such as "CONFIG GET".
 * @param {Record<string, CommandDoc>} docs
 * @returns {[string, CommandDoc][]}
 */
const flatten = (docs) => Object.entries(docs).flatMap(([name, doc]) =>
  [/** @type {[string, CommandDoc]} */ ([name.toUpperCase().replace('|', ' '), doc]), ...flatten(doc.subcommands ?? {})]);

/** @returns {import('./dom.js').Page} */
export function terminalPage() {
  const log = h('div', {class: 'log', role: 'log', tabindex: '0', 'aria-label': 'Replies'}, h('pre', 'muted',
      'Type a command, or HELP and its name. Tab completes, ↑ and ↓ recall, and CLEAR empties the screen.' +
      (session.showsData ? '' : '\nWithout http-console-data, only commands such as INFO and OVERVIEW STATUS run.')));
  const line = input({'aria-label': 'Command'});
  const [prompt, hint] = [h('span', 'prompt'), h('div', 'hint')];
  /** @type {Map<string, CommandDoc>} */
  let docs = new Map();
  /**
   * Each request has its own connection, so a transaction is collected here until EXEC.
   * @type {Bytes[][] | null}
   */
  let queued = null;
  let recalled = typed.length;
  let running = Promise.resolve();
  // A user without the right to COMMAND DOCS gets no help, and can still run commands.
  call('COMMAND', 'DOCS').then((reply) => docs = new Map(flatten(reply)), () => {}).then(showHint);

  const candidates = () => [...docs.keys()].filter((name) => name.startsWith(line.value.trimStart().toUpperCase())).sort();
  /** @param {string} text */
  function helpFor(text) {
    const words = text.trim().toUpperCase().split(/\s+/);
    const name = [words.slice(0, 2).join(' '), words[0]].find((each) => docs.has(each)) ?? '';
    const doc = docs.get(name);
    return doc && [[name, ...(doc.arguments ?? []).map(syntaxOf)].join(' '), doc.summary ?? ''];
  }
  function showHint() {
    const help = helpFor(line.value);
    prompt.textContent = `db${session.database}${queued ? ' (TX)' : ''}>`;
    if (help) fill(hint, h('code', {}, help[0]), h('span', 'muted', help[1]));
    else fill(hint, line.value.trim() && h('code', 'muted', candidates().slice(0, 12).join('  ')));
  }

  /** @param {Bytes[]} words @returns {Promise<any>} */
  async function execute(words) {
    const name = words[0].toUpperCase();
    if (name === 'HELP') return new Word(helpFor(words.slice(1).join(' '))?.join('\n') ?? `HELP takes one of:\n${[...docs.keys()].sort().join(', ')}`);
    if (name === 'MULTI') {
      if (queued) throw new Failure('ERR MULTI calls can not be nested');
      queued = [words];
      return new Word('OK');
    }
    if (queued && name === 'SELECT') throw new Failure('Choose the database before MULTI.');
    if (queued && name !== 'EXEC' && name !== 'DISCARD') return queued.push(words) && new Word('QUEUED');
    if (name === 'WATCH') throw new Failure('WATCH needs a connection of its own: use redis-cli');
    const commands = [...queued ?? [], words];
    queued = null;
    const replies = await pipeline(commands, {database: name === 'SELECT' ? 0 : session.database, exact: true});
    const failure = replies.find((reply) => reply instanceof Failure);
    if (name === 'SELECT' && !failure) session.database = Number(words[1]);
    return failure ?? replies.at(-1);
  }

  /** @param {string} text */
  function run(text) {
    const output = h('pre', 'muted', '…');
    log.append(h('div', {}, h('pre', 'typed', `${prompt.textContent} ${text}`), output));
    if (log.children.length > HISTORY_MAX) log.firstElementChild?.remove();
    running = running.then(() => execute(wordsOf(text))).catch((error) => new Failure(error.message)).then((reply) => {
      const lines = linesOf(reply);
      output.className = reply instanceof Failure ? 'failed' : '';
      output.textContent = lines.slice(0, LINES_MAX).join('\n') + (lines.length >= LINES_MAX ? `\n(only ${LINES_MAX} lines are shown)` : '');
      log.scrollTop = log.scrollHeight;
      showHint();
    });
  }

  function submit() {
    const text = line.value.trim();
    if (!text) return;
    if (typed.at(-1) !== text && typed.push(text) > HISTORY_MAX) typed.shift();
    recalled = typed.length;
    line.value = '';
    const name = text.split(/\s/)[0].replace(/["']/g, '').toUpperCase();
    if (name === 'CLEAR') fill(log);
    else if (DANGEROUS.includes(name) || /^\W*keyspace\W+(delete|expire)/i.test(text)) ask(`Run ${name}?`, [h('p', {}, 'This command can delete data or stop the node.')], 'Run', async () => run(text), 'danger');
    else run(text);
  }

  line.addEventListener('input', showHint);
  line.addEventListener('keydown', (event) => {
    const completion = event.key === 'Tab' && !event.shiftKey && /\S$/.test(line.value) && candidates()[0];
    if (completion) {
      line.value = `${completion} `;
    } else if (event.key === 'ArrowUp' || event.key === 'ArrowDown') {
      recalled = Math.max(0, Math.min(typed.length, recalled + (event.key === 'ArrowUp' ? -1 : 1)));
      line.value = typed[recalled] ?? '';
    } else {
      return;
    }
    event.preventDefault();
    showHint();
  });
  showHint();
  setTimeout(() => line.focus());
  return {content: [h('section', 'card terminal', log, form('entry', submit, prompt, line), hint)]};
}

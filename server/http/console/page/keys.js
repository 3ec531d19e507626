// The Keys page: a search or the tree of prefixes on the left, and the chosen key on the right.
import {escaped, unescaped} from './bytes.js';
import {COLLECTIONS, editor} from './collections.js';
import {ask, button, card, dataIsOff, empty, field, fill, form, h, input, loading, progress, select, show} from './dom.js';
import {FAMILIES, typeBadge} from './families.js';
import * as format from './format.js';
import {findPage, isExactName} from './key_search.js';
import {changePattern, prefixTree} from './patterns.js';
import {Failure, checked, may, onKeys, pipeline, session} from './server.js';
import {showKey} from './value.js';

const CORE_TYPES = ['string', ...Object.keys(COLLECTIONS)].map((kind) => [kind, kind]);

/** @param {Bytes} key @param {number} database */
export const keyLink = (key, database) =>
  h('a', {class: 'name', href: `#keys?${new URLSearchParams({db: String(database), key})}`}, escaped(key) || '(empty name)');

/**
 * The text that finds exactly these bytes within a pattern.
 * @param {Bytes} bytes
 */
const quotedInPattern = (bytes) => escaped(bytes).replace(/[*?[]/g, '\\$&');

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
  const pattern = input({type: 'search', placeholder: 'Name, or a pattern such as user:*', 'aria-label': 'Pattern', value: parameters.get('pattern') ?? ''});
  const type = select('Type', [['', 'All types'], ...CORE_TYPES, ...Object.entries(FAMILIES).map(([kind, {label}]) => [kind, label])]);
  type.value = parameters.get('type') ?? '';
  const database = input({type: 'number', min: '0', max: '1023', required: '', value: String(session.database)});
  const [list, detail, outcome, tools, creation] = [h('div'), h('section', 'card detail'), h('div'), h('header'), h('span')];
  const readSearch = () => ({text: pattern.value, pattern: unescaped(pattern.value || '*', true), name: unescaped(pattern.value), type: type.value});
  let search = readSearch();
  let showsTree = parameters.has('tree');
  let chosen = parameters.get('key');
  /**
   * The cursors at which the pages up to the current one begin.
   * @type {string[]}
   */
  let cursors = history.state?.cursors ?? ['0'];
  let [loads, isOpen] = [0, true];

  /** The address holds all of the search, so that Back returns to it. */
  function remember() {
    if (!isOpen) return;
    const all = {db: String(session.database), pattern: search.text || null, type: search.type || null, tree: showsTree ? '' : null, key: chosen};
    const given = /** @type {string[][]} */ (Object.entries(all).filter(([, value]) => value !== null));
    history.replaceState({cursors}, '', `#keys?${new URLSearchParams(given)}`);
  }

  function chooseNone() {
    chosen = null;
    fill(detail, empty('No key is chosen', 'Choose a key to see and change its value.'));
  }
  /** @param {Bytes} key */
  function open(key) {
    const box = h('div', {}, loading());  // A slow reply for an earlier key fills a box that is gone.
    chosen = key;
    remember();
    fill(detail, box);
    showKey(box, key, load);
    detail.scrollIntoView({block: 'nearest'});
  }

  /** @param {Bytes} key @param {unknown} [kind] */
  function keyRow(key, kind) {
    const row = button('', () => {
      for (const other of list.querySelectorAll('[aria-current]')) other.removeAttribute('aria-current');
      row.setAttribute('aria-current', 'true');
      open(key);
    }, 'key');
    fill(row, h('span', 'name', escaped(key) || '(empty name)'), typeof kind === 'string' && typeBadge(kind));
    return row;
  }

  /** @param {string} text */
  function searchFor(text) {
    [pattern.value, type.value] = [text, ''];
    submit();
  }

  /** The buttons must change what the list shows. But KEYSPACE knows no types, and takes `list[3]` for a pattern. */
  async function drawTools() {
    const change = (/** @type {'Delete' | 'Expire'} */ verb) => button(`${verb} all…`, () => changePattern(verb, search.pattern, (notice) => {
      fill(outcome, notice);
      cursors = ['0'];
      load();
    }), 'quiet');
    const changes = h('span');
    fill(tools, button(showsTree ? 'Show as a list' : 'Show as a tree', () => {
      showsTree = !showsTree;
      load();
    }, 'quiet'), changes);
    if (showsTree || !search.text.includes('*') || search.type) return;
    const {name} = search;  // It fits each rule for keys that covers the whole pattern.
    const [deletes, expires, deletesOne, expiresOne] =
        await may(['KEYSPACE', 'DELETE', 0, '*'], ['KEYSPACE', 'EXPIRE', 0, '*', 1], ['DEL', name], ['EXPIRE', name, 1]);
    fill(changes, expires && expiresOne && change('Expire'), deletes && deletesOne && change('Delete'));
  }

  /** @param {HTMLElement} box @param {number} turn */
  async function listPage(box, turn) {
    const [state, found] = [h('div'), h('div', 'scroll keys')];
    let isStopped = false;
    const stop = button('Stop', () => isStopped = true, 'quiet');
    const {next, keys} = await findPage(search, cursors[cursors.length - 1], (sofar, scanned, total) => {
      if (sofar.length !== found.childElementCount) fill(found, ...sofar.map((key) => keyRow(key)));
      fill(state, progress(`Searched about ${format.count(scanned)}${total ? ` of ${format.count(total)}` : ''} keys`, total ? scanned / total : 0));
      if (!stop.isConnected) fill(box, found, h('div', 'padded loading', state, stop));
      return isOpen && turn === loads && !isStopped;
    });
    const kinds = await pipeline(keys.slice(0, 500).map((key) => ['TYPE', key]), {database: session.database});
    const previous = button('Previous', () => cursors.pop() && load());
    const further = button(isStopped && next !== '0' ? 'Search on' : 'Next', () => cursors.push(next) && load());
    previous.disabled = cursors.length === 1;
    further.disabled = next === '0';
    let none = empty('No match so far', 'Only a part of the keys has been searched.');
    if (next === '0') none = empty('No keys found', 'Try another pattern, type or database.');
    if (isExactName(search)) none = empty('No key has this name', button('Find the keys that contain it', () => searchFor(`*${search.text}*`), 'quiet'));
    return [keys.length ? h('div', 'scroll keys', ...keys.map((key, i) => keyRow(key, kinds[i]))) : none,
      h('footer', {}, h('span', 'muted', `Page ${cursors.length}: ${format.plural(keys.length, 'key')}`), previous, further)];
  }

  async function load() {
    const turn = ++loads;
    remember();
    drawTools().catch(() => {});  // The list shows the same failure.
    if (showsTree) {
      return fill(list, h('div', 'scroll keys', prefixTree('', {keyRow: (key) => keyRow(key), list: (prefix) => searchFor(`${quotedInPattern(prefix)}*`)})));
    }
    const box = h('div', {}, loading());
    const hadFocus = list.contains(document.activeElement);
    fill(list, box);
    await show(box, () => listPage(box, turn));
    return hadFocus && turn === loads && box.querySelector('button')?.focus();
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
      submit();
      return [];
    });
  }

  function submit() {
    if (!database.reportValidity()) return;
    if (session.database !== database.valueAsNumber) {
      chooseDatabase();
      return;
    }
    search = readSearch();
    showsTree &&= search.text === '' && !search.type;
    cursors = ['0'];
    fill(outcome);
    load();
  }
  for (const control of [type, database]) control.addEventListener('change', submit);
  list.addEventListener('keydown', ({key, target}) => {
    if (!(target instanceof HTMLElement) || !target.matches('.key')) return;
    const neighbour = key === 'ArrowDown' ? target.nextElementSibling : key === 'ArrowUp' && target.previousElementSibling;
    if (neighbour instanceof HTMLElement) neighbour.focus();
  });

  /** A new key's name is not known yet, so any pattern of the user's will do. */
  async function offerActions() {
    const adds = Object.values(COLLECTIONS).map(({add}) => add(['', '']).slice(0, 1));
    fill(creation, (await may(['SET'], ['JSON.SET'], ...adds)).includes(true) && button('New key', () => createKey((key) => {
      open(key);
      load();
    })));
  }

  load();
  if (chosen === null) chooseNone();
  else open(chosen);
  offerActions().catch(() => {});  // The list shows the same failure.
  return {
    content: [form('bar search', submit, pattern, type, h('label', 'inline', 'Database', database), h('button', 'primary', 'Search'), creation), outcome,
      h('div', 'browser', h('section', {class: 'card', 'aria-label': 'Keys found'}, tools, list), detail)],
    close: () => isOpen = false,
  };
}

// A JSON document as a tree. A branch is read when it opens.
import {escaped, readable, unescaped, visibleJson} from './bytes.js';
import {PAGE, editor} from './collections.js';
import {ask, button, empty, field, fill, form, h, input, pager, problem, showLatest} from './dom.js';
import {cellView} from './elements.js';
import * as format from './format.js';
import * as json from './json_document.js';

// A value of this size starts with all its branches open, unless it has many siblings.
const OPEN_BYTES_MAX = 400;
const OPEN_SIBLINGS_MAX = 12;
const PREVIEW_BYTES = 400;
/** @type {Record<string, string>} */
const TONES = {string: 'series-1', number: 'series-2', boolean: 'series-3'};

/** @typedef {Map<Bytes, number | Bytes | null>} Branches By path: what `readChildren` shows, or null for a closed branch. */
/** @typedef {{branches: Branches, reload: () => Promise<unknown>}} Tree */

/** @param {json.Part} part */
const isBranch = (part) => part.kind === 'object' || part.kind === 'array';

/** @param {json.Part} part */
const childNoun = (part) => part.kind === 'array' ? 'element' : 'member';

/** @param {json.Part} part @param {Tree} tree */
function actions(part, {reload}) {
  const {text, parent} = part;
  function add() {
    const [name, value] = [input(), editor('Value, as JSON', '', 6)];
    ask(`New ${childNoun(part)}`, [cellView(part.path), part.kind === 'object' && field('Name', name), value.element], 'Add',
        () => json.add(part, unescaped(name.value), value.read()).then(reload));
  }
  const edit = text !== null && button('Edit', () => {
    const value = editor('Value, as JSON', json.indented(visibleJson(text)), isBranch(part) ? 18 : 4);
    ask('Edit the value', [cellView(part.path), value.element], 'Save', () => json.replace(part, value.read()).then(reload));
  }, 'quiet edit');
  const remove = text !== null && parent && button('Delete', () => {
    const warning = !parent.parent && parent.length === 1 && h('p', 'muted', 'The document becomes empty, so its key is deleted too.');
    ask(`Delete this ${childNoun(parent)}?`, [cellView(part.path), cellView(visibleJson(text)), warning], 'Delete',
        () => json.remove(part).then(reload), 'danger');
  }, 'quiet remove');
  return h('span', 'actions', isBranch(part) && button('Add', add, part.kind === 'array' ? 'quiet append' : 'quiet add'), edit, remove);
}

/** @param {json.Part} part */
function leaf(part) {
  if (part.text !== null) return cellView(visibleJson(part.text));
  const box = h('div');
  const read = () => showLatest(box, async () => [cellView(await json.readString(part))]);
  fill(box, `A string of ${format.size(part.length)}`, button('Show', read, 'quiet'));
  return box;
}

/** @param {json.Part} part @param {boolean} isOpen */
function summary(part, isOpen) {
  if (isOpen || part.text === null) return format.plural(part.length, childNoun(part));
  // The cut must not split a character.
  const start = part.text.slice(0, PREVIEW_BYTES).replace(/[\xc2-\xf4][\x80-\xbf]*$/, '');
  return h('div', 'name', readable(visibleJson(start)));
}

/** @param {json.Part} part @param {number | Bytes} from @param {(from: number | Bytes) => unknown} go */
function navigation(part, from, go) {
  const isArray = part.kind === 'array';
  const target = input(isArray ? {type: 'number', min: '0', max: String(part.length - 1), required: '', placeholder: 'Index'} : {placeholder: 'Name'});
  target.setAttribute('aria-label', target.placeholder);
  const pages = typeof from !== 'number' ? [button('Back', () => go(0), 'quiet')] :
    json.isListable(part) ? pager({first: from, size: PAGE, total: part.length}, go, 'quiet') : [h('span', 'muted', 'Too many members to list')];
  return form('bar', () => go(isArray ? target.valueAsNumber : unescaped(target.value)), ...pages, target, h('button', 'quiet', 'Go'));
}

/** @param {json.Part} part @param {Tree} tree @returns {Promise<HTMLElement>} */
async function partView(part, tree) {
  const label = escaped(String(part.name));
  const name = h('span', {class: label && typeof part.name === 'string' ? 'name' : 'name muted', title: label}, label || '(empty name)');
  const content = h('div', `content ${TONES[part.kind] ?? ''}`);
  const row = h('div', 'member', name, content, actions(part, tree));
  if (!isBranch(part) || part.length === 0) {
    fill(content, isBranch(part) ? summary(part, false) : leaf(part));
    return row;
  }
  const branch = h('div', 'branch');
  const toggle = button('', () => go(branch.hidden ? 0 : null), 'quiet');
  toggle.setAttribute('aria-label', `Contents of ${name.textContent}`);
  row.prepend(toggle);

  /** @param {number | Bytes} from */
  async function rows(from) {
    const views = [];
    // One after another, because a node runs only a few requests of the console at a time.
    for (const child of await json.readChildren(part, from)) views.push(await partView(child, tree));
    return views.length === 0 && typeof from !== 'number' ? [empty('No member has this name')] : views;
  }

  /** @param {number | Bytes | null} from */
  async function go(from) {
    tree.branches.set(part.path, from);
    branch.hidden = from === null;
    toggle.setAttribute('aria-expanded', String(from !== null));
    fill(toggle, from === null ? '▸' : '▾');
    fill(content, summary(part, from !== null));
    await showLatest(branch, async () => from === null ? [] :
      [(part.length > PAGE || from !== 0) && navigation(part, from, go), ...await rows(from).catch((error) => [problem(error)])]);
  }
  const startsOpen = !part.parent || (part.parent.length <= OPEN_SIBLINGS_MAX && (part.text?.length ?? Infinity) <= OPEN_BYTES_MAX);
  const before = tree.branches.get(part.path);
  if (before === undefined) await go(startsOpen ? 0 : null);
  else await go(typeof before === 'number' && before >= part.length ? 0 : before);
  return h('div', {}, row, branch);
}

/** @type {import('./families.js').View} */
export async function jsonView(key, {branches}, reload) {
  const root = await json.readRoot(key);
  return [root ? h('div', 'scroll tree', await partView(root, {branches, reload})) : empty('This key does not exist')];
}

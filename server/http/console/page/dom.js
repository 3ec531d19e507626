// The parts that pages are made of. Strings always become text nodes, never markup.
import {readable} from './bytes.js';
import {count} from './format.js';
import {Failure} from './server.js';

/** @typedef {Node | string | null | false} Child */
/** @typedef {{refresh?: () => Promise<unknown>, close?: () => void, content: Child[]}} Page */

/** @param {Element} parent @param {Child[]} children */
export function fill(parent, ...children) {
  parent.replaceChildren(.../** @type {(Node | string)[]} */ (children.filter((child) => child)));
}

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {string | Record<string, string>} attributes A string is the class.
 * @param {Child[]} children
 */
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(typeof attributes === 'string' ? {class: attributes} : attributes)) {
    element.setAttribute(name, value);
  }
  fill(element, ...children);
  return element;
}

/**
 * Returns a function to call after the parent has changed. If the focused link, button or field is gone by then, the function
 * focuses the nearest one with the same text, or else the nearest of all.
 * @param {Element} parent
 */
function rememberFocus(parent) {
  const stops = () => /** @type {HTMLElement[]} */ ([...parent.querySelectorAll('a, button:enabled, input, .scroll')]);
  const focused = /** @type {HTMLElement} */ (document.activeElement);
  const index = stops().indexOf(focused);
  return () => {
    if (index < 0 || focused.isConnected || document.activeElement !== document.body) return;
    const ranked = stops().map((stop, i) => ({stop, differs: Number(stop.textContent !== focused.textContent), distance: Math.abs(i - index)}));
    ranked.sort((a, b) => a.differs - b.differs || a.distance - b.distance)[0]?.stop.focus({preventScroll: true});
  };
}

/**
 * Like `fill`, for a periodic refresh: it keeps the scroll position and the focus.
 * @param {Element} parent
 * @param {Child[]} children
 */
export function update(parent, ...children) {
  const restoreFocus = rememberFocus(parent);
  const offsets = [...parent.querySelectorAll('.scroll')].map((each) => ({left: each.scrollLeft, top: each.scrollTop}));
  fill(parent, ...children);
  parent.querySelectorAll('.scroll').forEach((each, i) => each.scrollTo(offsets[i]));
  restoreFocus();
}

/** @param {string} label @param {() => unknown} action */
export function button(label, action, kind = '') {
  const element = h('button', {type: 'button', class: kind}, label);
  element.addEventListener('click', action);
  return element;
}

/** @param {string} label @param {HTMLElement} control */
export const field = (label, control) => h('label', 'field', h('span', {}, label), control);

/** @param {Record<string, string>} attributes */
export const input = (attributes = {}) => h('input', {spellcheck: 'false', autocomplete: 'off', autocapitalize: 'off', ...attributes});

/** @param {string} label @param {string[][]} options Pairs of value and text. */
export const select = (label, options) =>
  h('select', {'aria-label': label}, ...options.map(([value, text]) => h('option', {value}, text)));

/** @param {string} kind @param {() => unknown} action @param {Child[]} children */
export function form(kind, action, ...children) {
  const element = h('form', kind, ...children);
  element.addEventListener('submit', (event) => {
    event.preventDefault();
    action();
  });
  return element;
}

/** @param {string} title @param {Child} aside @param {Child[]} children */
export const card = (title, aside, ...children) =>
  h('section', 'card', h('header', {}, h('h2', {}, title), aside && h('div', 'aside', aside)), ...children);

/** @param {string} label @param {string} value @param {string} note */
export const tile = (label, value, note) => h('div', 'card tile', h('span', 'muted', label), h('strong', {}, value), h('span', 'muted', note));

/** @param {string} text @param {string} tone ok, info, warning, critical or none. */
export const badge = (text, tone = '') => h('span', `badge ${tone}`, text);

/** @param {string} title @param {Child[]} children */
export const empty = (title, ...children) => h('div', 'empty', h('strong', {}, title), h('p', {}, ...children));

/** @param {Child[][]} pairs Of name and value. */
export const facts = (pairs) => h('dl', {}, ...pairs.map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, value))));

export const loading = () => h('div', {class: 'empty loading', role: 'status'}, 'Loading…');

/** A box that shows `loading` until it is filled. */
export const pending = () => h('div', {}, loading());

/** @param {unknown} error */
export function problem(error) {
  const message = error instanceof Error ? error.message : String(error);
  if (error instanceof Failure && message.startsWith('NOPERM')) {
    return h('div', {class: 'empty', role: 'alert'}, h('strong', {}, 'Your user may not do this'), h('p', {}, message));
  }
  return h('div', {class: 'notice critical', role: 'alert'}, message);
}

export const dataIsOff = (title = 'Keys and values are hidden') => empty(title,
    'To show them, set ', h('code', {}, 'http-console-data yes'), ' on this node. Each user can then see and do what their ACL rules allow.');

/** @param {string} text */
export const done = (text) => h('div', {class: 'notice ok', role: 'status'}, text);

/** @param {string} text @param {number} ratio */
export const progress = (text, ratio) => h('div', {class: 'progress', role: 'status'}, text, meter(ratio));

/** @param {Bytes[]} names */
export const missingNodes = (names) => names.length > 0 &&
    h('div', 'notice warning', `This is incomplete, because these nodes did not answer: ${names.map(readable).join(', ')}.`);

/**
 * Fills the box with what `render` returns, or with its error.
 * @param {Element} box
 * @param {() => Child[] | Promise<Child[]>} render
 */
export async function show(box, render) {
  try {
    update(box, ...await render());
  } catch (error) {
    fill(box, problem(error));
  }
}

/**
 * Like `show`, for the answer to a user's request. A late answer to an earlier request fills a box that is gone.
 * @param {Element} parent
 * @param {() => Promise<Child[]>} render
 */
export async function showLatest(parent, render) {
  const restoreFocus = rememberFocus(parent);
  const box = pending();
  fill(parent, box);
  await show(box, render);
  restoreFocus();
}

/**
 * The range that a page shows, and the buttons for its neighbours.
 * @param {{first: number, size: number, total: number}} page
 * @param {(first: number) => unknown} go
 */
export function pager({first, size, total}, go, kind = '') {
  const [previous, next] = [button('Previous', () => go(Math.max(0, first - size)), kind), button('Next', () => go(first + size), kind)];
  previous.disabled = first === 0;
  next.disabled = first + size >= total;
  return [h('span', 'muted', `${count(first + 1)} to ${count(Math.min(total, first + size))} of ${count(total)}`), previous, next];
}

/**
 * A heading that begins with '>' makes a column of figures.
 * @param {string[]} headings
 * @param {Child[][]} rows
 */
export function table(headings, rows) {
  const kinds = headings.map((heading) => heading.startsWith('>') ? 'figure' : '');
  const head = headings.map((heading, i) => h('th', {scope: 'col', class: kinds[i]}, heading.replace(/^>/, '')));
  const body = rows.map((row) => h('tr', {}, ...row.map((cell, i) => h('td', kinds[i], cell))));
  return h('div', 'scroll', h('table', {}, h('thead', {}, h('tr', {}, ...head)), h('tbody', {}, ...body)));
}

/** @param {number} ratio */
export function meter(ratio) {
  const bar = h('span');
  bar.style.width = `${Math.min(100, 100 * ratio || 0)}%`;
  return h('span', {class: 'meter', 'aria-hidden': 'true'}, bar);
}

/**
 * Opens a modal form. It closes when `action` succeeds, and shows the error otherwise. Returns its parts.
 * @param {string} title
 * @param {Child[]} children
 * @param {string} verb
 * @param {() => Promise<unknown>} action
 */
export function ask(title, children, verb, action, kind = 'primary') {
  const error = h('div');
  const submit = h('button', kind, verb);
  const dialog = h('dialog', {'aria-label': title});
  const restoreFocus = rememberFocus(document.body);
  const run = async () => {
    const focused = /** @type {HTMLElement} */ (document.activeElement);
    submit.disabled = true;  // This drops the focus.
    try {
      await action();
      dialog.close();
    } catch (failure) {
      fill(error, problem(failure));
    }
    submit.disabled = false;
    if (dialog.open) focused.focus();
  };
  const cancel = button('Cancel', () => dialog.close());
  dialog.append(form('stack', run, h('h2', {}, title), ...children, error, h('footer', {}, verb !== 'Close' && cancel, submit)));
  dialog.addEventListener('close', () => {
    dialog.remove();
    restoreFocus();
  });
  document.body.append(dialog);
  dialog.showModal();
  /** @type {HTMLElement | null} */ (dialog.querySelector('textarea, input:not([type=checkbox])'))?.focus();
  return {dialog, submit, cancel};
}

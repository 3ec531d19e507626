// The frame of the console: login, navigation, the theme, and the refresh of the open page.
import {auditPage, clientsPage, slowLogPage, usersPage} from './activity.js';
import {cachePage} from './cache.js';
import {clusterPage} from './cluster.js';
import {button, field, fill, form, h, input, problem} from './dom.js';
import {clock} from './format.js';
import {indexesPage} from './indexes.js';
import {keysPage} from './keys.js';
import {forgetNodes, rememberNodes, silenceNotice, watchOwnNode} from './lifeline.js';
import {overviewPage} from './overview.js';
import {Failure, call, may, pipeline, session} from './server.js';
import {settingsPage} from './settings.js';
import {forgetHistory, terminalPage} from './terminal.js';
import {forgetDrafts} from './value.js';

const REFRESH_MS = 5000;
/** @type {{id: string, title: string, open: (parameters: URLSearchParams) => import('./dom.js').Page}[]} */
const PAGES = [
  {id: 'overview', title: 'Overview', open: overviewPage},
  {id: 'cluster', title: 'Cluster', open: clusterPage},
  {id: 'cache', title: 'Cache', open: cachePage},
  {id: 'keys', title: 'Keys', open: keysPage},
  {id: 'indexes', title: 'Indexes', open: indexesPage},
  {id: 'slowlog', title: 'Slow log', open: slowLogPage},
  {id: 'clients', title: 'Clients', open: clientsPage},
  {id: 'users', title: 'Users', open: usersPage},
  {id: 'audit', title: 'Audit trail', open: auditPage},
  {id: 'settings', title: 'Settings', open: settingsPage},
  {id: 'terminal', title: 'Command line', open: terminalPage},
];

const main = h('main', {tabindex: '-1'});
const silence = h('div');
const links = PAGES.map(({id, title}) => h('a', {href: `#${id}`}, title));
const brand = () => h('div', 'brand', h('img', {src: 'console/icon.svg', alt: ''}), 'LoomCache');
/**
 * The open page, or null while the login is shown.
 * @type {{refresh: () => void, close: () => void} | null}
 */
let current = null;

function openPage() {
  current?.close();
  const [id, query] = location.hash.slice(1).split('?');
  const chosen = PAGES.find((each) => each.id === id) ?? PAGES[0];
  const page = chosen.open(new URLSearchParams(query));
  const [state, trouble, content] = [h('span', 'state'), h('div', 'trouble'), h('div', 'stack', ...page.content)];
  const showsData = session.showsData;
  let [timer, isBusy, isOpen] = [0, false, true];

  // A hidden tab asks for nothing, and a slow node gets one request at a time.
  async function refresh() {
    clearTimeout(timer);
    if (!page.refresh || isBusy || document.hidden) return;
    // A refresh would drop the text that the user is about to copy.
    if (getSelection()?.toString() && content.contains(getSelection()?.anchorNode ?? null)) {
      timer = setTimeout(refresh, REFRESH_MS);
      fill(state, 'Paused while text is selected');
      return;
    }
    isBusy = true;
    try {
      await page.refresh();
      fill(trouble);
      fill(state, `Updated ${clock(Date.now())}`);
    } catch (error) {
      fill(trouble, problem(error));
    }
    content.classList.toggle('stale', trouble.hasChildNodes());
    state.classList.toggle('stale', trouble.hasChildNodes());
    isBusy = false;
    if (isOpen && showsData !== session.showsData) openPage();
    if (isOpen) timer = setTimeout(refresh, REFRESH_MS);
  }
  current = {refresh, close() {
    isOpen = false;
    clearTimeout(timer);
    page.close?.();
    for (const dialog of document.querySelectorAll('dialog')) dialog.close();
  }};
  document.title = `${chosen.title} · LoomCache`;
  links.forEach((link, i) => link.setAttribute('aria-current', PAGES[i] === chosen ? 'page' : 'false'));
  fill(main, h('div', 'bar heading', h('h1', {}, chosen.title), state), silence, trouble, content);
  refresh();
}

const prefersDark = matchMedia('(prefers-color-scheme: dark)');

/**
 * The user's choice, or else the system's.
 * @param {string} [choice]
 */
function applyTheme(choice) {
  try {
    if (choice) localStorage.setItem('loomcache-theme', choice);
    choice ??= localStorage.getItem('loomcache-theme') ?? undefined;
  } catch {
    // The browser forbids storage, so the choice lasts until the page is closed.
  }
  document.documentElement.dataset.theme = choice ?? (prefersDark.matches ? 'dark' : 'light');
  current?.refresh();
}

function showFrame() {
  const theme = button('Theme', () => applyTheme(document.documentElement.dataset.theme === 'dark' ? 'light' : 'dark'), 'quiet');
  const account = h('div', 'account', h('span', 'who', h('b', {}, session.login?.user ?? 'default'), h('span', 'muted', location.host)),
      theme, button(session.login ? 'Log out' : 'Log in', () => showLogin(), 'quiet'));
  fill(document.body, h('div', 'frame', h('aside', {}, brand(), h('nav', {'aria-label': 'Pages'}, ...links), account), main));
  session.onLoggedOut = () => showLogin(new Failure('Your login is no longer valid. Log in again.'));
  openPage();
  const status = ['OVERVIEW', 'STATUS', 'BRIEF'];
  may(status).then(async ([isAllowed]) => isAllowed && rememberNodes(await call(...status))).catch(() => {});
}

/** @param {unknown} [reason] */
function showLogin(reason) {
  current?.close();
  current = null;
  Object.assign(session, {login: null, database: 0, onLoggedOut: () => {}});
  forgetHistory();
  forgetDrafts();
  forgetNodes();
  const user = input({name: 'user', placeholder: 'default', autocomplete: 'username'});
  const password = input({name: 'password', type: 'password', autocomplete: 'current-password'});
  const error = h('div', {}, !!reason && problem(reason));
  async function logIn() {
    session.login = {user: user.value || 'default', password: password.value};
    try {
      await pipeline([]);
      showFrame();
    } catch (failure) {
      const isWrong = failure instanceof Failure && failure.status === 401;
      fill(error, problem(isWrong ? 'The user or the password is wrong, or the user is disabled.' : failure));
      password.select();
    }
  }
  document.title = 'Log in · LoomCache';
  fill(document.body, h('main', 'login', form('card stack', logIn, brand(), h('p', 'muted', `Log in to ${location.host} with an ACL user.`),
      field('User', user), field('Password', password), error, h('button', 'primary', 'Log in'))));
  user.focus();
}

addEventListener('hashchange', () => {
  if (!current) return;
  openPage();
  main.focus({preventScroll: true});
});
document.addEventListener('visibilitychange', () => current?.refresh());
prefersDark.addEventListener('change', () => applyTheme());
applyTheme();
watchOwnNode((silentSinceMs) => {
  fill(silence, silentSinceMs !== null && silenceNotice(silentSinceMs));
  main.classList.toggle('silent', silentSinceMs !== null);
  if (silentSinceMs === null) current?.refresh();
});
// A server without a password needs no login.
pipeline([]).then(showFrame, (error) => showLogin(error.status === 401 ? null : error));

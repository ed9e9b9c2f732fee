// Shows the screen that the URL names, such as #l/ID or #?q=bike&pages=2. The URL holds the state
// that a shared link should restore. The browser's history entry holds the scroll position and the
// focus.
//
// A screen is an async function that takes { id, query, signal } and returns its elements. The
// signal aborts when the screen is replaced. An element with data-key keeps the focus when its
// screen is drawn again.
'use strict';

const FIRST_RETRY_MS = 1000;
const MAX_RETRY_MS = 15_000;
const SAVE_SCROLL_MS = 200; // browsers limit how often a page may call replaceState

const router = {
  screens: {},
  prepare: null, // a function that runs before each screen, until it has succeeded once
  controller: new AbortController(),
  loading: false,
  shownHash: undefined, // the fragment of the visible screen
  shownPath: undefined, // the same without its query
};

function currentRoute() {
  const [, path, search] = /^#?([^?]*)\??(.*)$/s.exec(location.hash);
  const [name, id = ''] = path.split('/');
  return { path, name, id, query: Object.fromEntries(new URLSearchParams(search)) };
}

function startRouter(screens, prepare) {
  Object.assign(router, { screens, prepare });
  history.scrollRestoration = 'manual';
  let timer;
  addEventListener('scroll', () => {
    clearTimeout(timer);
    timer = setTimeout(savePosition, SAVE_SCROLL_MS);
  });
  addEventListener('click', savePosition, { capture: true });
  addEventListener('beforeunload', savePosition);
  addEventListener('hashchange', () => showScreen(history.state ?? { scroll: 0 }));
  return showScreen(history.state ?? { scroll: 0 });
}

// navigate shows another screen, in a new history entry or in place of the current one.
function navigate(hash, { replace = false } = {}) {
  savePosition();
  if (replace || hash === (location.hash || '#')) history.replaceState(null, '', hash);
  else history.pushState(null, '', hash);
  return showScreen({ scroll: 0 });
}

// redraw loads the current screen again, and leaves the scroll position as it is.
const redraw = () => showScreen({});

const focusedKey = () => document.activeElement?.dataset.key;

// showsCurrentEntry reports whether the current history entry belongs to the visible screen. That
// is not always so: a link or the back button changes the entry first, and hashchange fires only in
// a later task. Timers and responses can run in between. See "update document for history step
// application" in the HTML Standard.
const showsCurrentEntry = () => !router.loading && location.hash === router.shownHash;

function savePosition() {
  if (showsCurrentEntry()) history.replaceState({ scroll: scrollY, focus: focusedKey() }, '');
}

// replaceHash changes the URL of the visible screen without loading the screen again.
function replaceHash(hash) {
  history.replaceState(history.state, '', hash);
  router.shownHash = location.hash;
}

// showScreen loads the current route's screen, and restores the scroll position and the focus that
// the position argument specifies. If a service is down, it shows the error and keeps trying.
async function showScreen(position, retryMs = FIRST_RETRY_MS) {
  router.controller.abort();
  router.controller = new AbortController();
  router.loading = true;
  const { signal } = router.controller;
  const { hash } = location;
  const { path, name, id, query } = currentRoute();
  const screen = router.screens[Object.hasOwn(router.screens, name) ? name : ''];
  if (path !== router.shownPath) cancelDialog();

  let content;
  try {
    await router.prepare?.();
    router.prepare = null;
    content = await screen({ id: decodeURIComponent(id), query, signal });
  } catch (error) {
    const retry = () => showScreen(position, Math.min(2 * retryMs, MAX_RETRY_MS));
    content = [heading(t('cannotLoad')), note(describeError(error)), actionButton('retry', retry)];
    const isClientError = error.status >= 400 && error.status < 500;
    if (!isClientError) sleep(retryMs).then(() => signal.aborted || retry());
  }
  if (signal.aborted) return;

  const focus = position.focus ?? (path === router.shownPath ? focusedKey() : undefined);
  const hadFocus = $('main').contains(document.activeElement);
  const isNewScreen = router.shownPath !== undefined && router.shownPath !== path;
  if (isNewScreen) cancelDialog(); // the old screen was usable while this one loaded
  $('toolbar').hidden = screen !== router.screens[''];
  $('main').replaceChildren(...content.filter(Boolean));
  siteHeader.setTitle(joinFacts($('main').querySelector('h1')?.textContent, siteName));
  if (hadFocus || isNewScreen) moveFocus(focus);
  if (position.scroll !== undefined) scrollTo(0, position.scroll);
  router.shownHash = hash;
  router.shownPath = path;
  router.loading = false;
}

// moveFocus focuses the element with the given data-key, or else the heading, so that screen
// readers announce the screen. It never interrupts a user who is typing a search.
function moveFocus(key) {
  if ($('search').contains(document.activeElement)) return;
  const keyed = key && $('main').querySelector(`[data-key="${CSS.escape(key)}"]`);
  (keyed || $('main').querySelector('h1'))?.focus({ preventScroll: true });
}

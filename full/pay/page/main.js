// Starts the page. Behind the gateway, the session identifies the user. In open mode, the
// user enters a name, or the URL has one as #user=minji.
'use strict';

let sessionUser = ''; // empty in open mode

function logIn() {
  location.assign('../login?next=' + encodeURIComponent(location.pathname) + location.hash);
}

// navigate shows the app once the user is known. It reloads the page if the user has changed.
function navigate() {
  const inURL = new URLSearchParams(location.hash.slice(1)).get('user');
  const user = sessionUser || inURL || sessionStorage.getItem('user') || '';
  if (me && user !== me) return location.reload();
  if (!me && user) showApp(user);
}

function showApp(user) {
  me = user;
  if (!sessionUser) {
    sessionStorage.setItem('user', user);
    history.replaceState(null, '', '#' + new URLSearchParams({ user }));
    siteHeader.setUser(user, switchUser);
  }
  $('sign-in').hidden = true;
  $('app').hidden = false;
  $('options').open = movesAll;
  $('tools').open = seesAll;
  $('kind-part').hidden = !movesAll;
  if (movesAll) $('to').setAttribute('list', 'account-ids');
  $('no-accounts').textContent = t(movesAll ? 'noAccounts' : 'noneOfYours');
  $('accounts-title').textContent = t(seesAll ? 'accounts' : 'yourAccounts');
  $('feed-hint').textContent = t(seesAll ? 'feedHint' : 'yourFeed');
  followEvents();
}

function switchUser() {
  sessionStorage.removeItem('user');
  location.hash = '';
  location.reload();
}

// whoami returns the caller, or null if they must log in. It retries while pay is unavailable.
async function whoami() {
  for (;;) {
    const response = await sendRequest('GET', 'whoami').catch(() => null);
    const isUnavailable = !response || response.status >= 500 || response.status === 429;
    $('offline').hidden = !isUnavailable;
    if (!isUnavailable) return response.ok ? response.json() : null;
    await sleep(3000);
  }
}

async function start() {
  fillMarkup(t);
  siteHeader.setTitle(`${t('wallet')} · 동네`);
  const caller = await whoami();
  if (!caller) {
    // The gateway serves this page under a path prefix. If the path is /, the page was opened
    // without the gateway, so there is no login page to go to.
    if (location.pathname !== '/') return logIn();
    $('name-hint').textContent = t('needToken');
  } else if (!caller.open) {
    // The caller is authenticated. The field caller.open is set only in open mode.
    sessionUser = caller.user;
    movesAll = caller.scope.includes('pay:write');
    seesAll = movesAll || caller.scope.includes('pay:read');
  }
  $('sign-in').hidden = false;
  addEventListener('hashchange', navigate);
  navigate();
}

$('sign-in').querySelector('form').onsubmit = (event) => {
  event.preventDefault();
  showApp($('name').value);
};

start();

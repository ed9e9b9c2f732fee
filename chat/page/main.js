'use strict';

const hashOf = (id, message) =>
  '#' + new URLSearchParams({ user: me, ...(id && { room: id }), ...(message && { message }) });

function navigate() {
  const wanted = new URLSearchParams(location.hash.slice(1));
  const user = signedIn || wanted.get('user') || sessionStorage.getItem('user') || '';
  if (me && user !== me) return location.reload(); // another user is another page
  const next = wanted.get('room') ?? '';
  target = wanted.get('message') ?? '';
  if (next !== current) {
    current = next;
    $('room-info').close();
    startPurpose(null);
    setText(drafts.get(current) ?? '');
    $('jump').hidden = true;
    if (loaded) openRoom();
  } else if (wanted.get('message') && loaded) {
    openRoom();
  }
  if (!me && user) begin(user);
}

function begin(user) {
  me = user;
  sessionStorage.setItem('user', user);
  $('sign-in').hidden = true;
  $('app').hidden = false;
  $('me').textContent = me;
  if (location.hash !== hashOf(current)) history.replaceState(null, '', hashOf(current));
  follow();
  render();
}

$('sign-in').querySelector('form').onsubmit = (e) => {
  e.preventDefault();
  begin($('name').value);
};
addEventListener('hashchange', navigate);
addEventListener('online', () => chat?.wake());
addEventListener('pagehide', () => chat?.stop()); // the browser may keep a page that one left, but nobody is there
addEventListener('pageshow', (e) => {
  if (e.persisted) chat?.start();
});
document.addEventListener('visibilitychange', () => {
  if (document.visibilityState === 'visible') markRead();
});

// logIn opens the gateway's login page, which returns to this page.
function logIn() {
  location.assign('../login?next=' + encodeURIComponent(location.pathname) + location.hash);
}

// Behind a gateway its session says who it is, and without one it asks to log in; in development mode anybody says a name.
async function start() {
  ({ Chat, newKey } = await import('./client.js'));
  const answer = await fetch('whoami', {
    cache: 'no-store',
    signal: AbortSignal.timeout(15_000),
  }).catch(() => null);
  const who = answer?.ok ? await answer.json().catch(() => null) : null;
  if (answer?.status === 401) {
    if (location.pathname !== '/') return logIn();
    $('name-hint').textContent = t(
      'Login is required. Open chat through the gateway and log in there.',
    );
  }
  if (who && !who.open) {
    signedIn = who.user;
    $('leave-session').title = $('leave-session').ariaLabel = t('Go to the home page to log out');
  }
  $('sign-in').hidden = false;
  navigate();
}

start();

// Starts the market's page. The rest is in page/, and the top-level names of all files share one
// scope. Read router.js and api.js first, and then a screen, such as home.js or listing.js.
'use strict';

// The screens, by the first part of the URL's fragment.
const screens = {
  '': homeScreen,
  l: listingScreen,
  sell: formScreen,
  edit: formScreen,
  mine: mineScreen,
  bought: boughtScreen,
  seller: sellerScreen,
};

// identifyViewer finds out who the user is, and then loads their neighborhood.
async function identifyViewer() {
  const caller = await api('GET', 'whoami');
  viewer.openMode = Boolean(caller.open);
  viewer.user = caller.user || localStorage.getItem('name') || 'minji';
  if (viewer.openMode) siteHeader.setUser(viewer.user, switchUser);
  renewPush().catch(() => {}); // if chat is down, the next page load tries again
  await loadPlace();
}

// switchUser changes the user in open mode.
async function switchUser() {
  const name = make('input', { value: viewer.user, required: true, pattern: '[\\w.\\-]+' });
  if (!(await askUser(t('switchUser'), [field('userName', name)], t('continue')))) return;
  localStorage.setItem('name', name.value);
  location.reload();
}

// renewPush subscribes to chat's notifications again. A subscription ends at logout, and this is
// the first page that a user sees after logging in.
async function renewPush() {
  if (globalThis.Notification?.permission !== 'granted') return;
  const { Chat } = await import('/chat/client.js');
  await new Chat({ base: '/chat/', user: viewer.user }).renewPush();
}

fillMarkup(t);
setUpSearch();
setUpPlaceDialog();
startRouter(screens, identifyViewer);

// Identifies the user, starts the page, and opens the room and message that the URL names in the
// form #room=ID&message=ID. In open mode, the URL also has user=NAME.
'use strict';

const whoamiRetryMs = 2_000;

const hashParameter = (name) => new URLSearchParams(location.hash.slice(1)).get(name) ?? '';

// hashOf returns the URL fragment for a room and, optionally, a message. Empty values are left out.
function hashOf(room, message) {
  const parameters = { user: !hasSession && me, room, message };
  return '#' + new URLSearchParams(Object.entries(parameters).filter(([, value]) => value));
}

// goToRoom opens a room, or the list if the ID is empty.
function goToRoom(id) {
  location.hash = hashOf(id);
  followHash();
}

function followHash() {
  const user = hashParameter('user');
  if (!hasSession && user && user !== me) return location.reload();
  if (!me) return;
  const id = hashParameter('room');
  const isAnotherRoom = id !== currentRoomId;
  currentRoomId = id;
  targetMessageId = hashParameter('message');
  if (isAnotherRoom) {
    $('room-info').close();
    $('jump').hidden = true;
    resetComposer();
  }
  if (loaded && (isAnotherRoom || targetMessageId)) openRoom();
}

// logIn opens the gateway's login page, which returns to this page.
function logIn() {
  location.assign('../login?next=' + encodeURIComponent(location.pathname) + location.hash);
}

// fetchCaller returns the response of GET whoami, or null if the user must log in. It keeps trying
// while chat is unreachable.
async function fetchCaller() {
  while (true) {
    try {
      const response = await sendRequest('GET', 'whoami');
      if (response.status === 401) return null;
      if (!response.ok) throw await problemOf(response);
      return await response.json();
    } catch (error) {
      showError(error);
      await sleep(whoamiRetryMs);
    }
  }
}

// askForName resolves to the name that the user enters in open mode.
function askForName() {
  $('sign-in').hidden = false;
  return new Promise((resolve) => {
    $('name-form').onsubmit = (event) => {
      event.preventDefault();
      $('sign-in').hidden = true;
      resolve($('name').value);
    };
  });
}

async function chooseDemoUser() {
  const user = hashParameter('user') || sessionStorage.getItem('user') || (await askForName());
  sessionStorage.setItem('user', user);
  siteHeader.setUser(user, () => {
    sessionStorage.removeItem('user');
    location.hash = '';
    location.reload();
  });
  return user;
}

async function start() {
  addEventListener('hashchange', followHash);
  const client = await import('./client.js');
  const caller = await fetchCaller();
  services = await siteHeader.services;
  if (!caller) {
    // The page is at / only if chat was opened without the gateway, which has the login page.
    if (location.pathname !== '/') return logIn();
    $('sign-in').hidden = false;
    $('name-form').replaceWith(t('Open chat through the gateway, and log in there.'));
    return;
  }
  // caller.open is true in open mode, where callers are not authenticated.
  hasSession = !caller.open;
  me = hasSession ? caller.user : await chooseDemoUser();
  newKey = client.newKey;
  chat = new client.Chat({ user: me });
  $('app').hidden = false;
  followHash();
  history.replaceState(null, '', hashOf(currentRoomId));
  startStream();
  chat.renewPush().catch(showError);
  render();
}

start();

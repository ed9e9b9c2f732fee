// Opens a room, loads its history, and marks it as read.
'use strict';

const historyPageSize = 100;
const maxPagesToTarget = 25; // each page has 200 messages
const readDelayMs = 300;

let unreadAfter; // the read position when the room was opened, if there were unread messages
let targetMessageId = ''; // a search result to scroll to
let readTimer = 0;

// openRoom loads and shows the room in the URL.
async function openRoom() {
  const id = currentRoomId;
  currentRoomError = undefined;
  unreadAfter = undefined;
  render();
  if (!id) return;
  if (!rooms.has(id)) {
    try {
      mergeRoom(await request('GET', pathOf('rooms', id)));
    } catch (error) {
      if (id === currentRoomId) currentRoomError = error;
      return render();
    }
  }
  if (id !== currentRoomId) return;
  const room = currentRoom();
  refreshPartner(room);
  refreshItem(room);
  if (room.unread) unreadAfter = room.read ?? '';
  if (room.floor === undefined) {
    await loadOlder(room);
    // The list of rooms does not include the members' read positions, so fetch the room itself.
    if (room.floor !== undefined) refreshRoom(id);
  }
  if (id !== currentRoomId) return;
  if (targetMessageId) return scrollToTarget(room);
  renderNow();
  const divider = $('messages').querySelector('.new');
  if (divider) divider.scrollIntoView({ block: 'center' });
  else scrollToEnd();
  if (matchMedia('(hover: hover)').matches) $('text').focus();
  markRead();
}

// scrollToTarget loads history back to the target message, and focuses it.
async function scrollToTarget(room) {
  const id = targetMessageId;
  for (let page = 0; page < maxPagesToTarget && room.floor > id && !room.loadError; page++) {
    await loadOlder(room, 200);
    if (id !== targetMessageId) return; // the user went elsewhere
  }
  renderNow();
  const node = messageNodes().find((message) => message.dataset.id >= id);
  targetMessageId = '';
  // Remove the message from the URL, so that the same link works again. The user may already have
  // followed another link, because the URL changes before hashchange fires.
  if (hashParameter('message') === id) history.replaceState(null, '', hashOf(currentRoomId));
  node?.scrollIntoView({ block: 'center' });
  node?.focus();
}

async function loadOlder(room, limit = historyPageSize) {
  if (room.loading || room.floor === '') return;
  try {
    await room.older(limit);
    room.loadError = undefined;
  } catch (error) {
    room.loadError = error;
  }
  renderNow();
}

// markRead moves the read position after a moment, if the user is looking at the end of the room.
function markRead() {
  readTimer ||= setTimeout(() => {
    readTimer = 0;
    // Marking a message as read suppresses its push notification, so a background tab must not do
    // it.
    const isWatching = !document.hidden && document.hasFocus() && isAtEnd();
    const room = currentRoom();
    // Reading a chat request would accept it.
    if (isWatching && room && !room.request) sendReadPosition(room);
  }, readDelayMs);
}

async function sendReadPosition(room) {
  const last = room.messages.at(-1);
  const previous = room.read;
  if (!last || last.id <= (previous ?? '')) return;
  room.read = last.id;
  // A reply that is still being sent is already room.last, but is not in room.messages yet.
  if (last.id >= (room.last?.id ?? '') || room.last.from === me) room.unread = 0;
  render();
  try {
    await request('PUT', pathOf('rooms', room.id, 'read'), { message: last.id });
  } catch (error) {
    if (!error.retryable || room.read !== last.id) return;
    room.read = previous;
    markRead();
  }
}

document.addEventListener('visibilitychange', markRead);
addEventListener('focus', markRead);

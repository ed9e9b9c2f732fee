// Opens a room, loads its history, and marks it as read.
'use strict';

const historyPageSize = 100;
const maxPagesToTarget = 25; // each page has 200 messages
const readDelayMs = 300;

// unreadAfter is the read position at the time when the room was opened. It is undefined if the
// room had no unread messages.
let unreadAfter;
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
  // room.floor is undefined until the first page of history has been loaded.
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
  // Taking the focus from the search box would turn the rest of a query into a message.
  const isSearching = document.activeElement === $('words');
  if (matchMedia('(hover: hover)').matches && !isSearching) $('text').focus();
  markRead();
}

// scrollToTarget loads history back to the target message, and focuses it.
async function scrollToTarget(room) {
  const id = targetMessageId;
  // room.floor is the ID of the oldest loaded message, and IDs sort by time.
  for (let page = 0; page < maxPagesToTarget && room.floor > id && !room.loadError; page++) {
    await loadOlder(room, 200);
    if (id !== targetMessageId) return; // the user went elsewhere
  }
  renderNow();
  const node = messageNodes().find((message) => message.dataset.id >= id);
  targetMessageId = '';
  // Remove the message ID from the URL, so that the same link works again. Check the URL first,
  // because it changes before hashchange fires, and the user may already have followed another
  // link.
  if (hashParameter('message') === id) history.replaceState(null, '', hashOf(currentRoomId));
  node?.scrollIntoView({ block: 'center' });
  node?.focus();
}

// loadOlder loads the next page of older messages. room.floor is '' once there are no more.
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
    // Marking a chat request as read would accept the request, so skip such a room.
    if (isWatching && room && !room.request) sendReadPosition(room);
  }, readDelayMs);
}

async function sendReadPosition(room) {
  const last = room.messages.at(-1);
  const previous = room.read;
  if (!last || last.id <= (previous ?? '')) return;
  room.read = last.id;
  // The room is fully read if no later message exists, or if the later one is the user's own. That
  // happens while a reply is being sent: it is already room.last, but not in room.messages.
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

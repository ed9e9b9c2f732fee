// Updates the document from the state.
'use strict';

let renderQueued = false;
let countedAtEvent = -1; // the eventCount when the server was last asked for the unread count
let countingUnread = false;

// render schedules an update of the document. The update runs once the current code has finished,
// so several calls cause only one update.
function render() {
  if (renderQueued) return;
  renderQueued = true;
  queueMicrotask(renderNow);
}

function renderNow() {
  renderQueued = false;
  if (!chat) return;
  const scroll = measureScroll();
  const room = currentRoom();
  siteHeader.setTitle(joinParts(room && titleOf(room), t('동네 chat')));
  renderUnread();
  renderConnection();
  renderPushOffer();
  renderRoomList();
  renderSearchResults();
  renderConversation(scroll);
  if ($('room-info').open) renderRoomInfo();
  if ($('settings').open) renderSettings();
}

function renderConnection() {
  const state = chat.connection;
  $('connection').hidden = state === 'live';
  $('connection').dataset.state = state;
  const text = state === 'connecting' ? t('Connecting…') : t('Connection lost. Reconnecting…');
  setText($('connection'), text);
}

// countUnread adds up the unread messages of some rooms. Like GET /unread, it skips muted rooms and
// pending invitations to groups and channels.
function countUnread(list) {
  const counts = (room) => !room.settings.muted && (!room.request || room.kind === 'direct');
  return list.filter(counts).reduce((sum, room) => sum + room.unread, 0);
}

// renderUnread updates the unread badge in the site header. It also updates the badge on the back
// button, which the user sees while the header is hidden.
function renderUnread() {
  if (!loaded) return;
  const listed = [...rooms.values()];
  // If some rooms are not loaded yet, only the server knows the total.
  if (roomsCursor === undefined) siteHeader.setUnread(countUnread(listed));
  else fetchUnread();
  const elsewhere = countUnread(listed.filter((room) => room.id !== currentRoomId));
  $('back-unread').hidden = elsewhere === 0;
  setText($('back-unread'), formatBadge(elsewhere));
  $('back-unread').ariaLabel = t('{0} unread', elsewhere);
}

// fetchUnread asks the server for the count, which includes the rooms that are not loaded.
async function fetchUnread() {
  if (countingUnread || countedAtEvent === eventCount) return;
  countingUnread = true;
  countedAtEvent = eventCount;
  const unread = await request('GET', 'unread').catch(() => null); // the next event tries again
  countingUnread = false;
  if (unread) siteHeader.setUnread(unread.messages);
  renderUnread();
}

// The scrolling list of messages. It follows new messages only while the user is at its end.
'use strict';

// maxShownMessages limits the list while the user is at its end. Older messages are then dropped,
// and are fetched again when the user scrolls up.
const maxShownMessages = 400;
const endTolerancePx = 40;
const loadOlderAtPx = 150;

let shownRoomId = '';
let newestShownId = '';

const scrollRange = () => $('log').scrollHeight - $('log').clientHeight;
const isAtEnd = () => scrollRange() - $('log').scrollTop < endTolerancePx;
const messageNodes = () => [...$('messages').querySelectorAll('[data-id]')];
const offsetInLog = (node) =>
  node.getBoundingClientRect().top - $('log').getBoundingClientRect().top;

function scrollToEnd() {
  $('log').scrollTop = $('log').scrollHeight;
}

// measureScroll returns the scroll position. If the user is at the end, the result is { atEnd,
// range }. Otherwise it is { anchorId, offset }, which are the ID of the first visible message and
// its distance from the top of the list.
function measureScroll() {
  if (isAtEnd() && !targetMessageId) return { atEnd: true, range: scrollRange() };
  const anchor = messageNodes().find((node) => offsetInLog(node) + node.offsetHeight > 0);
  return { anchorId: anchor?.dataset.id, offset: anchor && offsetInLog(anchor) };
}

function clearLog() {
  $('messages').replaceChildren();
  shownRoomId = '';
}

function renderLog(room, scroll) {
  const isSameRoom = shownRoomId === room.id;
  const followsEnd = !targetMessageId && (!isSameRoom || scroll.atEnd);
  if (followsEnd) dropOldMessages(room);
  const messages = room.messages;
  renderOlderButton(room);
  updateChildren($('messages'), messageItems(room, messages));

  const newestId = messages.at(-1)?.id ?? '';
  if (followsEnd) {
    if (!isSameRoom || scrollRange() !== scroll.range) scrollToEnd();
    $('jump').hidden = true;
  } else {
    const anchor = messageNodes().find((node) => node.dataset.id === scroll.anchorId);
    const shift = anchor ? offsetInLog(anchor) - scroll.offset : 0;
    // Set scrollTop only if needed, because any assignment stops a touch scroll in progress.
    if (shift !== 0) $('log').scrollTop += shift;
    if (isSameRoom && newestId > newestShownId) $('jump').hidden = false;
  }
  shownRoomId = room.id;
  newestShownId = newestId;
}

function dropOldMessages(room) {
  const messages = room.messages;
  if (messages.length <= maxShownMessages) return;
  const firstKept = messages.length - maxShownMessages / 2;
  for (const message of messages.slice(0, firstKept)) room.known.delete(message.id);
  room.floor = messages[firstKept].id;
}

function renderOlderButton(room) {
  let text = t('Earlier messages');
  if (room.loading) text = t('Loading…');
  else if (room.loadError) text = t('Could not load messages. Try again');
  setText($('older'), text);
  // room.floor is '' once the whole history is loaded.
  $('older').hidden = room.floor === '';
}

$('log').onscroll = () => {
  if (isAtEnd()) {
    $('jump').hidden = true;
    markRead();
  }
  const room = currentRoom();
  const canLoadOlder = room?.floor && !room.loadError && !targetMessageId;
  if (canLoadOlder && $('log').scrollTop < loadOlderAtPx) loadOlder(room);
};

// The arrow keys move between messages, and Tab reaches the actions of the focused one.
$('log').onkeydown = (event) => {
  const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
  if (!step || event.target.closest('button')) return;
  const messages = [...$('messages').querySelectorAll('.message')];
  const index = messages.indexOf(document.activeElement);
  const next = index < 0 ? messages.at(-1) : messages[index + step];
  if (!next) return;
  event.preventDefault();
  next.focus();
};

$('older').onclick = () => loadOlder(currentRoom());
$('jump').onclick = scrollToEnd;

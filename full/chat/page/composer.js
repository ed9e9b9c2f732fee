// The box for writing a message, a reply or an edit.
'use strict';

const maxTextBytes = 8 << 10; // room.MaxTextBytes
const typingIntervalMs = 2_000;

const drafts = new Map(); // by room ID
// The message that the user is replying to, and the one that they are editing, if any.
let replyingTo;
let editing;
let typingSentAt = 0;

// postingBarrierOf returns why the user cannot post in a room, or '' if they can.
function postingBarrierOf(room) {
  if (room.kind === 'channel' && room.owner !== me) {
    return t('Only {0} can post in this channel.', nameOf(room.owner));
  }
  const partner = partnerOf(room);
  if (!partner) return '';
  if (isGone(partner)) return t('This person is no longer available, so you cannot message them.');
  if (blocked.has(partner)) return t('You blocked {0}.', nameOf(partner));
  return '';
}

function renderComposer(room) {
  const barrier = postingBarrierOf(room);
  $('composer').hidden = Boolean(barrier);
  $('barrier').hidden = !barrier;
  setText($('barrier-text'), barrier);
  $('unblock').hidden = !blocked.has(partnerOf(room));

  let context = '';
  if (editing) context = t('Editing: {0}', editing.text);
  else if (replyingTo) context = t('Replying to {0}', summaryWithSender(replyingTo));
  $('context').hidden = !context || Boolean(barrier);
  setText($('context').firstElementChild, context);
}

// setComposerText sets the text of the box, and resizes the box to fit it.
function setComposerText(text) {
  const box = $('text');
  if (box.value !== text) box.value = text;
  const wasAtEnd = isAtEnd();
  box.style.height = '';
  if (text && box.scrollHeight) box.style.height = `${box.scrollHeight}px`;
  if (wasAtEnd) scrollToEnd();
}

// resetComposer ends a reply or an edit, and shows the open room's draft.
function resetComposer() {
  replyingTo = undefined;
  editing = undefined;
  setComposerText(drafts.get(currentRoomId) ?? '');
  render();
}

function startReply(message) {
  resetComposer();
  replyingTo = message;
  $('text').focus();
}

function startEdit(message) {
  resetComposer();
  editing = message;
  setComposerText(message.text);
  $('text').focus();
}

function submitComposer() {
  const text = $('text').value.trim();
  const room = currentRoom();
  if (!room || !text) return;
  if (new Blob([text]).size > maxTextBytes) {
    return showError(new Error(t('This message is too long. Split it into shorter ones.')));
  }
  if (editing) {
    if (text !== editing.text) changeMessage('PATCH', editing, { text });
    return resetComposer();
  }
  if (room.unread) sendReadPosition(room); // covers only the messages that the page shows
  room.send(text, replyingTo?.id);
  drafts.delete(room.id);
  unreadAfter = undefined;
  typingSentAt = 0;
  resetComposer();
  renderNow();
  scrollToEnd();
}

function sendTyping() {
  if (Date.now() - typingSentAt < typingIntervalMs) return;
  typingSentAt = Date.now();
  request('POST', pathOf('rooms', currentRoomId, 'typing')).catch(() => {}); // only a hint
}

$('composer').onsubmit = (event) => {
  event.preventDefault();
  submitComposer();
};

$('text').oninput = () => {
  const text = $('text').value;
  setComposerText(text);
  if (editing) return;
  drafts.set(currentRoomId, text);
  if (text.trim()) sendTyping();
};

$('text').onkeydown = (event) => {
  // While an input method is composing a syllable, the keys belong to the input method. Some
  // browsers do not set isComposing then, and only report the key code 229.
  if (event.isComposing || event.keyCode === 229) return;
  // Enter sends the message, except on a touch screen (a "coarse" pointer), where it adds a line.
  if (event.key === 'Enter' && !event.shiftKey && !matchMedia('(pointer: coarse)').matches) {
    event.preventDefault();
    submitComposer();
  } else if (event.key === 'Escape') {
    resetComposer();
  } else if (event.key === 'ArrowUp' && $('text').value === '') {
    const isEditable = (message) => message.from === me && !message.deleted;
    const lastOwn = currentRoom().messages.findLast(isEditable);
    if (!lastOwn) return;
    event.preventDefault();
    startEdit(lastOwn);
  }
};

$('context-cancel').onclick = resetComposer;
$('unblock').onclick = () => setBlocked(partnerOf(currentRoom()), false).catch(showError);

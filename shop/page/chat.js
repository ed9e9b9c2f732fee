// This file lists the user's conversations, shows the open one, and sends its messages.

import { hasLeft, request, storage, user } from './api.js';
import { checkLength, explain } from './errors.js';
import { action, button, dateAndTime, element, inTurns, showRows, showStatus, ui } from './ui.js';

const drafts = new Map(); // by room ID
const unsent = new Set(); // the pending and the rejected messages of all rooms
const lastSends = new Map(); // by room ID: a promise for the end of its latest send
let rooms = [];

// The open room, its loaded messages, and the cursor of the earlier ones. Opening a room replaces
// this object, so a late response changes only an object that is no longer shown.
let open = { room: {}, messages: [] };

export const hasUnsentMessages = () => unsent.size > 0;
const lastReadKey = (room) => `read ${user} ${room.id}`;
const isRead = (room, message) => message.id <= (storage[lastReadKey(room)] ?? '');
const isUnread = (room) => room.last && room.last.from !== user && !isRead(room, room.last);

export const updateChat = inTurns(ui.chatNote, async () => {
  const { items, next } = await request('GET', '/chat/rooms?limit=200');
  rooms = items;
  ui.roomsLimit.hidden = !next;
  if (open.room.id) await loadNewMessages(open);
  showChat();
});

const getMessages = (room, before = '') =>
  request('GET', `/chat/rooms/${room.id}/messages?before=${before}`);

// Reads back to the newest loaded message, so that the list has no gap.
async function loadNewMessages(conversation) {
  const newestID = conversation.messages.at(-1)?.id ?? '';
  let page = await getMessages(conversation.room);
  if (!newestID) conversation.earlier = page.next;
  const found = page.items;
  while (newestID && page.next && found[0].id > newestID) {
    page = await getMessages(conversation.room, page.next);
    found.unshift(...page.items);
  }
  conversation.messages.push(...found.filter(({ id }) => id > newestID));
}

// Scrolls to the last message, unless the user is reading above it.
function showChat() {
  const box = ui.messageBox;
  const wasAtEnd = box.scrollHeight - box.scrollTop - box.clientHeight < 10;
  ui.earlier.hidden = !open.earlier;
  showRows(ui.messages, open.messages, ({ from, text, at }) => {
    const heading = element('small', {}, `${from} · ${dateAndTime(at)}`);
    return element('li', { className: from === user ? 'own' : '' }, heading, text);
  });
  if (wasAtEnd) box.scrollTop = box.scrollHeight;
  showRows(ui.unsent, [...unsent].filter(({ roomID }) => roomID === open.room.id), createUnsentRow);
  markRead();
  showRooms();
}

// The reason comes last, so that a long message cannot push it out of sight.
function createUnsentRow(message) {
  const state = message.rejection ? `Not sent. ${message.rejection}` : 'Sending…';
  const created = element('li', { className: 'own' }, message.text, element('small', {}, state));
  const discard = () => {
    unsent.delete(message);
    showChat();
  };
  if (message.rejection) {
    created.append(button('Retry', () => send(message)), ' ', button('Discard', discard));
  }
  return created;
}

// A label starts with the members, because a room's creator can put anything into its name.
function labelOf(room) {
  const others = room.members.filter((member) => member !== user).join(', ');
  const hasRejection = [...unsent].some(({ roomID, rejection }) => roomID === room.id && rejection);
  const marks = `${isUnread(room) ? '● ' : ''}${hasRejection ? '(not sent) ' : ''}`;
  return `${marks}${others}: ${room.name ?? 'Chat'}`;
}

function showRooms() {
  if (hasLeft()) return;
  if (open.room.id && !rooms.some(({ id }) => id === open.room.id)) rooms.push(open.room);
  const prompt = rooms.length > 0 ? 'Choose a conversation' : 'Press Chat on a listing';
  const options = [[prompt, ''], ...rooms.map((room) => [labelOf(room), room.id])];
  showRows(ui.rooms, options, ([label, id]) => new Option(label, id));
  ui.rooms.value = open.room.id ?? '';
  const count = rooms.filter(isUnread).length;
  ui.unread.textContent = `${count} unread`;
  ui.unread.hidden = count === 0;
  document.title = `${count > 0 ? `(${count}) ` : ''}${ui.shopName.textContent}`;
}

// A room is read once the end of its last message is on the screen.
function markRead() {
  const last = open.messages.at(-1);
  if (!last || hasLeft() || document.hidden || isRead(open.room, last)) return;
  const { bottom } = ui.messages.getBoundingClientRect();
  const visibleBottom = Math.min(ui.messageBox.getBoundingClientRect().bottom, innerHeight);
  if (bottom < 0 || bottom > visibleBottom + 1) return;
  storage[lastReadKey(open.room)] = last.id;
  showRooms();
}

function openRoom(room = {}) {
  const field = ui.send.text;
  field.blur(); // This completes a Korean syllable, or it would continue in the next room.
  drafts.set(open.room.id, field.value);
  field.value = drafts.get(room.id) ?? '';
  open = { room, messages: [] };
  ui.chat.hidden = !room.id;
  showChat();
  showField();
  updateChat();
}

function showField() {
  ui.unsent.scrollTop = ui.unsent.scrollHeight;
  ui.send.scrollIntoView({ block: 'nearest' });
}

export async function chatAbout(listing) {
  openRoom(); // Close the previous room, so that no message goes there by mistake.
  const closed = open;
  const room = await request('POST', '/shop/rooms', { listing });
  if (open !== closed) return; // The user has opened another room in the meantime.
  openRoom(room);
  // If the user is now typing in another field, the rest of that text must not become a message.
  if (!document.activeElement.matches('input, textarea')) ui.send.text.focus();
}

// Each message waits for the previous one in its room, so that they arrive in order.
function send(message) {
  message.rejection = '';
  unsent.add(message);
  showChat();
  const previous = lastSends.get(message.roomID) ?? Promise.resolve();
  lastSends.set(message.roomID, previous.then(() => post(message)));
}

async function post(message) {
  const { roomID, text, key } = message;
  try {
    await request('POST', `/chat/rooms/${roomID}/messages`, { text }, key);
    unsent.delete(message);
    updateChat();
  } catch (error) {
    if (hasLeft()) return;
    message.rejection = explain(error);
    showStatus(`A message was not sent. ${message.rejection}`);
    showChat();
    if (ui.send.contains(document.activeElement)) showField();
  }
}

ui.send.onsubmit = action((form) => {
  const text = form.text.value;
  if (text.trim() === '') return;
  checkLength('message', text, 8192); // as in chat/main.go
  form.reset();
  ui.messageBox.scrollTop = ui.messageBox.scrollHeight;
  send({ roomID: open.room.id, text, key: crypto.randomUUID() });
  showField();
});

// The shown messages stay still, and the new ones push the button out of sight.
ui.earlier.onclick = action(async () => {
  const conversation = open;
  const box = ui.messageBox;
  box.focus({ preventScroll: true });
  const { items, next } = await getMessages(conversation.room, conversation.earlier);
  conversation.messages.unshift(...items);
  conversation.earlier = next;
  const distanceToEnd = box.scrollHeight - box.scrollTop;
  showChat();
  box.scrollTop = box.scrollHeight - distanceToEnd;
});

ui.messageBox.onscroll = () => {
  // Tab skips the button while it is out of sight, or each pass would scroll to the oldest message.
  ui.earlier.tabIndex = ui.messageBox.scrollTop > ui.earlier.offsetHeight ? -1 : 0;
  markRead();
};
ui.rooms.onchange = () => openRoom(rooms.find(({ id }) => id === ui.rooms.value));
ui.unread.onclick = () => openRoom(rooms.find(isUnread));
addEventListener('scroll', markRead);
addEventListener('resize', markRead);
addEventListener('storage', showRooms); // Another tab may have read a room.

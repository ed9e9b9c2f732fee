// This file lists the user's conversations, shows the open one, and sends its messages.

import { hasLeft, recall, recallAll, request, store, user } from './api.js';
import { checkLength, explain } from './errors.js';
import { priceTag } from './money.js';
import {
  action, button, dateAndTime, element, inTurns, row, showRows, showStatus, ui,
} from './ui.js';

const unsent = new Set(recallAll('unsent')); // the pending and the rejected messages of all rooms
const lastSends = new Map(); // by room ID: a promise for the end of its latest send
let rooms = [];
let topics = new Map(); // by room ID: the listing that it is about

// The open room, its loaded messages, and the cursor of the earlier ones. Opening a room replaces
// this object, so a late response changes only an object that is no longer shown.
let open = { room: {}, messages: [] };

export const hasUnsentMessages = () => recallAll('unsent').length > 0;
const listUnsent = (room) => [...unsent].filter(({ roomID }) => roomID === room.id);
const isRead = (room, message) => message.id <= (recall(`read ${room.id}`) ?? '');
const isUnread = (room) => room.last && room.last.from !== user && !isRead(room, room.last);

export const updateChat = inTurns(ui.chatNote, async () => {
  const { items, next } = await request('GET', '/chat/rooms?limit=200');
  const knownIDs = new Set(rooms.map(({ id }) => id));
  rooms = items;
  if (items.some(({ id }) => !knownIDs.has(id))) updateTopics();
  ui.roomsLimit.hidden = !next;
  if (open.room.id) await loadNewMessages(open);
  showChat();
});

export const updateTopics = inTurns(ui.topicsNote, async () => {
  if (rooms.length === 0) return;
  const { items } = await request('GET', '/shop/rooms');
  topics = new Map(items.map((topic) => [topic.room, topic]));
  showRooms();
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
  showRows(ui.unsent, listUnsent(open.room), createUnsentRow);
  markRead();
  showRooms();
}

// The reason comes last, so that a long message cannot push it out of sight.
function createUnsentRow(message) {
  const state = message.rejection ? `Not sent. ${message.rejection}` : 'Sending…';
  const created = element('li', { className: 'own' }, message.text, element('small', {}, state));
  const discard = () => {
    forget(message);
    showChat();
  };
  if (message.rejection) {
    created.append(button('Retry', () => send(message)), ' ', button('Discard', discard));
  }
  return created;
}

const titleOf = (room) => topics.get(room.id)?.title ?? room.name ?? 'Chat';
const priceOf = ({ state, price }) => (state === 'withdrawn' ? '' : ` · ${priceTag(price)}`);

function stateOf({ state, buyer = 'someone else' }) {
  const sold = `Sold to ${buyer === user ? 'you' : buyer}`;
  return { 'for-sale': 'For sale', pending: 'Being sold', sold, withdrawn: 'Withdrawn' }[state];
}

// The members and the state come first, because a room's creator can put anything into its name.
function labelOf(room) {
  const others = room.members.filter((member) => member !== user).join(', ');
  const topic = topics.get(room.id);
  const state = topic && topic.state !== 'for-sale' ? ` (${stateOf(topic)})` : '';
  return `${others}${state}: ${titleOf(room)}${topic ? priceOf(topic) : ''}`;
}

// Equal labels get a number, which stays the same when the rooms change their order.
function listOptions() {
  const labels = rooms.map(labelOf);
  return rooms.map((room, i) => {
    const older = rooms.filter(({ id }, j) => labels[j] === labels[i] && id < room.id).length;
    const hasUnsent = room.id !== open.room.id && listUnsent(room).length > 0;
    const marks = `${isUnread(room) ? '● ' : ''}${hasUnsent ? '(not sent) ' : ''}`;
    return [`${marks}${older > 0 ? `(${older + 1}) ` : ''}${labels[i]}`, room.id];
  });
}

function showRooms() {
  if (hasLeft()) return;
  if (open.room.id && !rooms.some(({ id }) => id === open.room.id)) rooms.push(open.room);
  const prompt = rooms.length > 0 ? 'Choose a conversation' : 'Press Chat on a listing';
  showRows(ui.rooms, [[prompt, ''], ...listOptions()], ([label, id]) => new Option(label, id));
  ui.rooms.value = open.room.id ?? '';
  const topic = topics.get(open.room.id);
  const createRow = () => row(titleOf(open.room), [stateOf(topic), priceOf(topic)]);
  showRows(ui.topic, topic ? [topic] : [], createRow);

  const count = rooms.filter(isUnread).length;
  for (const mark of [ui.unread, ui.unreadHere]) {
    mark.textContent = `${count} unread`;
    mark.hidden = count === 0;
  }
  document.title = `${count > 0 ? `(${count}) ` : ''}${ui.shopName.textContent}`;
}

// A room is read once the end of its last message is on the screen.
function markRead() {
  const last = open.messages.at(-1);
  if (!last || hasLeft() || document.hidden || isRead(open.room, last)) return;
  const { bottom } = ui.messages.getBoundingClientRect();
  const visibleBottom = Math.min(ui.messageBox.getBoundingClientRect().bottom, innerHeight);
  if (bottom < 0 || bottom > visibleBottom + 1) return;
  store(`read ${open.room.id}`, last.id);
  showRooms();
}

function openRoom(room = {}) {
  const field = ui.send.text;
  field.blur(); // This completes a Korean syllable, or it would continue in the next room.
  field.value = recall(`draft ${room.id}`) ?? '';
  open = { room, messages: [] };
  store('room', { id: room.id, name: room.name, members: room.members });
  ui.chat.hidden = !room.id;
  showChat();
  showField();
  updateChat();
  if (room.id) updateTopics();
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
  store(`unsent ${message.key}`, message);
  showChat();
  const previous = lastSends.get(message.roomID) ?? Promise.resolve();
  lastSends.set(message.roomID, previous.then(() => post(message)));
}

function forget(message) {
  unsent.delete(message);
  store(`unsent ${message.key}`);
}

async function post(message) {
  const { roomID, text, key } = message;
  try {
    await request('POST', `/chat/rooms/${roomID}/messages`, { text }, key);
    forget(message);
    updateChat();
  } catch (error) {
    if (hasLeft()) return;
    message.rejection = explain(error);
    store(`unsent ${key}`, message);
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
  store(`draft ${open.room.id}`);
  ui.messageBox.scrollTop = ui.messageBox.scrollHeight;
  const key = `${Date.now()}-${crypto.randomUUID()}`; // The time keeps the order after a reload.
  send({ roomID: open.room.id, text, key });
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
ui.unreadHere.onclick = ui.unread.onclick;
ui.send.oninput = () => store(`draft ${open.room.id}`, ui.send.text.value);
addEventListener('listingschange', updateTopics);
addEventListener('scroll', markRead);
addEventListener('resize', markRead);
addEventListener('storage', showRooms); // Another tab may have read a room.

// Continue the work that a reload has interrupted.
const lastRoom = recall('room') ?? {};
if (recall(`draft ${lastRoom.id}`) || listUnsent(lastRoom).length > 0) openRoom(lastRoom);
[...unsent].filter(({ rejection }) => !rejection).forEach(send);

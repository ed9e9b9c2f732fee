'use strict';

const pageSize = 50; // messages fetched at once
const shownMax = 400; // messages on the page while its reader is at the end; older ones are fetched again on the way up
const typingEvery = 2_000,
  typingShown = 4_000; // ms
const readDelay = 300; // ms
const targetPagesMax = 25; // pages of 200 messages back to one that was found
const foundMin = 30; // messages found before one is asked whether to go on
const findDelay = 250; // ms after a letter

// client.js, which has the stream, the messages, and what is to be sent.
let Chat, newKey;
let chat; // of the user

// A room is a Room of client.js with what the API says of it, and beside that
//   reads     user → id, as a Map
//   typing    user → timer
let me = '';
let signedIn = ''; // who the gateway's session says it is; '' in development mode
let rooms = new Map();
let roomsNext; // cursor of the room list; undefined at its end
let loaded = false; // whether the room list was fetched
let current = ''; // id of the open room, in the list or not
let currentError = ''; // why it cannot be shown
let newFrom; // id after which messages were unread when the room was opened
let target = ''; // id of a message that was found, to be shown when its room is open
let purpose = null; // {edit: message} or {reply: message}: what the composer is used for instead of a new message
const drafts = new Map(); // room → text
const touched = new Map(); // room → number of the latest event about it
let events = 0; // counts them

const room = () => rooms.get(current);

const pathOf = (...parts) => parts.map(encodeURIComponent).join('/');

const request = (...what) => chat.request(...what);

function showError(error) {
  const close = make('button', { ariaLabel: t('Dismiss'), textContent: '✕' });
  const line = make('p', {}, make('span', { textContent: t(error.message) }), close);
  close.onclick = () => line.remove();
  setTimeout(() => line.remove(), 12_000);
  $('toasts').append(line);
  while ($('toasts').children.length > 3) $('toasts').firstElementChild.remove();
}

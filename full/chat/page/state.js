// The state that the page's scripts share. They run in one global scope, and main.js starts them.
//
// Event handlers and responses change this state and call render, which updates the document.
'use strict';

let me = ''; // the user's ID
let hasSession = false; // false in open mode, where the user just enters a name
let chat; // the Chat of client.js, which has the stream, the messages and the send queue
let newKey; // from client.js
let services = new Map(); // the paths of the gateway's services, by name

// rooms holds the listed rooms by ID. Each is a Room object of client.js. It has the fields of a
// room in the API, and also these:
//   reads      Map from a member to the ID of the last message that they have read
//   typing     Map from a member who is typing to the timer that removes them
//   loadError  why the last page of history could not be loaded
//   currentItem, loadingItem  the result of refreshItem, and its latest request
const rooms = new Map();
let loaded = false; // whether the list of rooms has been fetched

let currentRoomId = ''; // the room in the URL, which may not be in rooms
let currentRoomError; // why that room cannot be shown
const currentRoom = () => rooms.get(currentRoomId);

const request = (method, path, body, key) => chat.request(method, path, body, key);
const pathOf = (...segments) => segments.map(encodeURIComponent).join('/');

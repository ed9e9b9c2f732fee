// Fetches rooms, and keeps them consistent with the events that arrive meanwhile.
'use strict';

let roomsCursor; // for the next page of rooms; undefined if all are loaded

// A response can be outdated by a stream event that arrived while the request was running. To
// detect that, the page numbers the events and remembers the number of each room's latest event.
let eventCount = 0;
const lastEventOf = new Map(); // by room ID

const refreshing = new Set(); // IDs of the rooms that are being fetched
const staleRooms = new Set(); // IDs of the rooms to fetch when the stream reconnects

// recordEvent notes that a room has changed, and returns the room if it is listed.
function recordEvent(id) {
  eventCount++;
  lastEventOf.set(id, eventCount);
  return rooms.get(id);
}

// mergeRoom stores a room from the API. It keeps any known read position that is further ahead than
// the fetched one.
function mergeRoom(fetched) {
  const room = chat.room(fetched.id);
  const reads = room.reads ?? new Map();
  for (const [user, message] of Object.entries(fetched.reads ?? {})) {
    if (message > (reads.get(user) ?? '')) reads.set(user, message);
  }
  const read = room.read > (fetched.read ?? '') ? room.read : fetched.read;
  const defaults = { name: undefined, last: undefined, data: {}, request: false, settings: {} };
  Object.assign(room, defaults, fetched, { read, reads, requested_by: fetched.requested_by });
  room.typing ??= new Map();
  // The server may not have received the user's latest read position yet.
  if (room.last && read >= room.last.id) room.unread = 0;
  rooms.set(room.id, room);
}

// loadRooms adds the page at a cursor to the list. Without a cursor, it replaces the list.
async function loadRooms(cursor) {
  const eventsBefore = eventCount;
  const page = await request('GET', withQuery('rooms', { limit: 100, cursor }));
  if (!cursor) {
    const listed = new Set(page.items.map((room) => room.id));
    for (const [id, room] of rooms) {
      if (!listed.has(id) && room.pending.length === 0) rooms.delete(id);
    }
  }
  page.items.forEach(mergeRoom);
  roomsCursor = page.next;
  loaded = true;
  for (const [id, event] of lastEventOf) {
    if (event > eventsBefore) refreshRoom(id);
  }
  render();
}

// refreshRoom fetches one room, and handles any failure.
async function refreshRoom(id) {
  // If this room is already being fetched, fetchUntilCurrent notices the new event and repeats the
  // request.
  if (refreshing.has(id)) return;
  refreshing.add(id);
  try {
    await fetchUntilCurrent(id);
  } catch (error) {
    if (error.status === 403 || error.status === 404) rooms.delete(id);
    else if (error.retryable) staleRooms.add(id);
    else showError(error);
  }
  refreshing.delete(id);
  // The open room's floor is undefined if its history has not been loaded yet.
  if (id === currentRoomId && rooms.has(id) && currentRoom().floor === undefined) openRoom();
  render();
  markRead();
}

// fetchUntilCurrent fetches a room, and repeats that as long as an event about the room arrives
// during the request.
async function fetchUntilCurrent(id) {
  let isOutdated;
  do {
    const eventsBefore = eventCount;
    const wasListed = rooms.has(id);
    const fetched = await request('GET', pathOf('rooms', id));
    isOutdated = lastEventOf.get(id) > eventsBefore;
    const room = rooms.get(id);
    // The user may have hidden, left or accepted the room meanwhile.
    if (isOutdated && wasListed && !room) continue;
    if (isOutdated && room) fetched.request &&= room.request;
    const isInUse = id === currentRoomId || room?.pending.length > 0;
    if (fetched.settings?.hidden && !isInUse) rooms.delete(id);
    else mergeRoom(fetched);
  } while (isOutdated);
}

// retryFailedLoads repeats the requests that failed while the server was unreachable.
function retryFailedLoads() {
  for (const id of staleRooms) refreshRoom(id);
  staleRooms.clear();
  if (loaded && currentRoomId && !currentRoom()) openRoom();
  if (currentRoom()?.loadError) loadOlder(currentRoom());
  markRead();
}

// reloadAll fetches everything. It runs at the start, and after a gap in the stream.
async function reloadAll() {
  loadBlocked();
  while (true) {
    try {
      await loadRooms();
      return openRoom();
    } catch (error) {
      if (!error.retryable) return showError(error);
      await sleep(Math.max(error.wait, 1_000));
    }
  }
}

// partnerOf returns the other user of a direct room, and undefined for other kinds of room.
function partnerOf(room) {
  if (room.kind !== 'direct') return undefined;
  return room.members.find((user) => user !== me) ?? me;
}

// requesterOf returns the user who sent a chat request.
const requesterOf = (room) => room.requested_by ?? partnerOf(room) ?? room.owner;

const activityOf = (room) => room.last?.at ?? room.created_at;

const maxNamesInTitle = 10;

function titleOf(room) {
  if (room.name?.trim()) return room.name.trim();
  if (room.kind === 'direct') return nameOf(partnerOf(room));
  const others = room.members.filter((user) => user !== me);
  return namesOf(others.slice(0, maxNamesInTitle)) || t('Only you');
}

'use strict';

function merge(fetched) {
  const r = chat.room(fetched.id);
  const reads = r.reads ?? new Map();
  for (const [user, to] of Object.entries(fetched.reads ?? {}))
    if (to > (reads.get(user) ?? '')) reads.set(user, to);
  r.typing ??= new Map();
  const read = r.read > (fetched.read ?? '') ? r.read : fetched.read;
  Object.assign(r, { name: undefined, last: undefined, request: false, settings: {} }, fetched, {
    read,
    reads,
  });
  if (r.last && read >= r.last.id) r.unread = 0; // our position may be on its way to the server still
  rooms.set(r.id, r);
}

// loadRooms fetches the list from a cursor on, or anew. A room that an event was about meanwhile is fetched again by itself.
async function loadRooms(cursor) {
  const since = events;
  const list = await request(
    'GET',
    'rooms?limit=100' + (cursor ? '&cursor=' + encodeURIComponent(cursor) : ''),
  );
  if (!cursor) forget(new Set(list.items.map((r) => r.id)));
  list.items.forEach(merge);
  roomsNext = list.next;
  loaded = true;
  for (const [id, at] of touched) if (at > since) refresh(id);
  render();
}

// forget drops what the server no longer lists, but for what is still to be sent.
function forget(listed) {
  for (const [id, r] of rooms) if (!listed.has(id) && !r.pending.length) rooms.delete(id);
}

const refreshing = new Set();
const stale = new Set(); // rooms whose fetch failed; the next connection of the stream tries again

// refresh fetches a room until no event overtook the answer.
async function refresh(id) {
  if (refreshing.has(id)) return; // it will see that the room was touched again
  refreshing.add(id);
  let added = false;
  try {
    for (let since = -1; since < (touched.get(id) ?? 0);) {
      since = events;
      const fetched = await request('GET', pathOf('rooms', id));
      if (since < touched.get(id) && rooms.has(id)) fetched.request &&= rooms.get(id).request; // it may have been accepted meanwhile
      added ||= !rooms.has(id);
      merge(fetched);
      // The setting stays after the next message, so only the list knows if the room is still hidden.
      if (added && fetched.settings?.hidden && id !== current) await loadRooms();
    }
  } catch (error) {
    if (error.status === 403 || error.status === 404) rooms.delete(id);
    else if (error.retryable) stale.add(id);
    else showError(error);
  }
  refreshing.delete(id);
  if (id === current && room() && room().floor === undefined) openRoom(); // it was not to be had before
  render();
  markRead();
}

// catchUp fetches what could not be fetched while the server was away.
function catchUp() {
  for (const id of stale) refresh(id);
  stale.clear();
  if (loaded && current && !room()) openRoom();
  if (room()?.loadError) loadOlder(room());
  markRead();
}

// startAnew fetches everything: at the start, and when the stream has a gap.
async function startAnew() {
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

// go opens a room, or with '' the list.
function go(id) {
  location.hash = hashOf(id);
  navigate();
}

// configure mutes or archives a room, or no longer, on all devices of the user.
async function configure(r, settings) {
  await request('PUT', pathOf('rooms', r.id, 'settings'), {
    ...r.settings,
    hidden: false,
    ...settings,
  });
}

const titleOf = (r) =>
  r.name?.trim() ||
  r.members.filter((m) => m !== me).join(', ') ||
  (r.kind === 'direct' ? me : t('Only you'));
const partnerIn = (r) =>
  r.kind === 'direct' ? (r.members.find((m) => m !== me) ?? me) : undefined;
const activityOf = (r) => r.last?.at ?? r.created_at;

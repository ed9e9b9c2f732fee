'use strict';

// follow has the page told of all that concerns the user.
function follow() {
  chat = new Chat({ user: me });
  for (const type of Object.keys(handlers))
    chat.addEventListener(type, (e) => handlers[type](e.detail));
  chat.addEventListener('change', render);
  chat.start();
  chat.renewPush().catch(showError);
}

const touch = (id) => {
  touched.set(id, ++events);
  return rooms.get(id);
};

// What each event of the chat changes.
const handlers = {
  connection(state) {
    if (state === 'live') catchUp();
    else if (!loaded) startAnew(); // what there is may be had without a stream
  },
  signedout() {
    if (signedIn) logIn();
  },
  refused(message) {
    showError({ message });
  },
  message(m) {
    const r = touch(m.room);
    if (!r) return refresh(m.room);
    stopTyping(r, m.from);
    const newest = !r.last || m.id > r.last.id;
    if (!r.learn(m) || m.from === me) return;
    if (newest) r.unread++;
    else refresh(m.room); // late: only the server knows whether it counts as read
    if (m.room === current) $('announcer').textContent = m.type ? m.text : `${m.from}: ${m.text}`;
    markRead();
  },
  edited(m) {
    touch(m.room);
  },
  deleted({ room: id, id: gone, stays }) {
    const r = touch(id);
    const known = r?.known.get(gone);
    if (r && (stays || r.unread || (r.last?.id === gone && !known))) refresh(id); // it may have been an unread one
  },
  read({ room: id, user, message }) {
    const r = touch(id);
    if (!r) return;
    if (user !== me) {
      if (message > (r.reads.get(user) ?? '')) r.reads.set(user, message);
    } else if (message >= (r.last?.id ?? '')) {
      Object.assign(r, { read: message, unread: 0 });
    } else if (message > (r.read ?? '')) {
      refresh(id); // read elsewhere
    }
  },
  member({ room: id, user, joined }) {
    const r = touch(id);
    if (user === me && !joined) {
      rooms.delete(id);
      if (id === current) currentError = 'You are no longer in this room.';
    } else if (user === me) {
      refresh(id);
    } else if (r) {
      // to fetch the room for everybody who comes would cost the square of its members
      r.members = joined
        ? [...new Set([...r.members, user])].sort()
        : r.members.filter((m) => m !== user);
    }
  },
  room({ room: id, name }) {
    const r = touch(id);
    if (r) r.name = name;
    else refresh(id);
  },
  settings({ room: id, request: asks = false, ...settings }) {
    const r = touch(id); // a refresh that is under way must see the new settings
    if (settings.hidden) {
      // or it was, and a message came since: the list knows
      return loadRooms().then(() => {
        if (id === current && !rooms.has(id)) go('');
      }, showError);
    }
    if (!r) return refresh(id);
    Object.assign(r, { request: asks, settings });
    markRead();
  },
  typing({ room: id, user }) {
    const r = rooms.get(id);
    if (!r || user === me) return;
    clearTimeout(r.typing.get(user));
    r.typing.set(
      user,
      setTimeout(() => {
        stopTyping(r, user);
        render();
      }, typingShown),
    );
    chat.online.add(user);
  },
  reset() {
    startAnew();
  },
};

function stopTyping(r, user) {
  clearTimeout(r.typing.get(user));
  r.typing.delete(user);
}

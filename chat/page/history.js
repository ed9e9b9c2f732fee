'use strict';

async function openRoom() {
  currentError = '';
  newFrom = undefined;
  render();
  if (!current) return;
  const id = current;
  if (!room()) {
    try {
      merge(await request('GET', pathOf('rooms', id)));
    } catch (error) {
      if (id === current)
        currentError = error.status === 403 ? 'You are not in this room.' : error.message;
      return render();
    }
  }
  const r = rooms.get(id);
  if (id !== current) return;
  if (r.unread) newFrom = r.read ?? '';
  if (r.floor === undefined) {
    await loadOlder(r);
    if (r.floor !== undefined) refresh(id); // the list does not say how far the others have read
  }
  if (id !== current) return;
  if (target) return showTarget(r);
  const line = $('messages').querySelector('.new');
  if (line) line.scrollIntoView({ block: 'center' });
  else toEnd();
  if (matchMedia('(hover: hover)').matches) $('text').focus();
  markRead();
}

// showTarget goes back in a room's history to the message that was found.
async function showTarget(r) {
  const id = target;
  for (
    let pages = 0;
    id === target && r.floor > id && !r.loadError && pages < targetPagesMax;
    pages++
  )
    await loadOlder(r, 200);
  if (id !== target) return; // its reader went elsewhere meanwhile
  const node = [...$('messages').querySelectorAll('.message')].find((m) => m.dataset.id >= id);
  target = '';
  history.replaceState(null, '', hashOf(current)); // so that the same link leads there again
  node?.scrollIntoView({ block: 'center' });
  node?.focus();
}

async function loadOlder(r, count = pageSize) {
  if (r.loading || r.floor === '') return;
  try {
    await r.older(count);
    r.loadError = '';
  } catch (error) {
    r.loadError = error.message;
  }
  renderNow();
}

async function change(method, message, body) {
  try {
    const changed = await request(
      method,
      pathOf('rooms', message.room, 'messages', message.id),
      body,
    );
    const r = rooms.get(message.room);
    r?.learn(changed ?? { ...message, deleted: true });
    render();
  } catch (error) {
    showError(error);
  }
}

// markRead moves the position once the room's end has been in view for a moment.
// It does not do so for a stranger's request, as that would accept it.
let readTimer = 0;
function markRead() {
  readTimer ||= setTimeout(async () => {
    readTimer = 0;
    const r = room(),
      last = r?.messages.at(-1);
    if (
      !last ||
      r.request ||
      document.visibilityState !== 'visible' ||
      !atEnd() ||
      last.id <= (r.read ?? '')
    )
      return;
    const before = r.read;
    r.read = last.id;
    if (last.id >= (r.last?.id ?? '')) r.unread = 0; // a late answer may know of no message yet
    render();
    try {
      await request('PUT', pathOf('rooms', r.id, 'read'), { message: last.id });
    } catch (error) {
      if (!error.retryable || r.read !== last.id) return;
      r.read = before;
      markRead(); // there may be no other occasion
    }
  }, readDelay);
}

let typingSent = 0;
function tellTyping() {
  if (!current || Date.now() - typingSent < typingEvery) return;
  typingSent = Date.now();
  request('POST', pathOf('rooms', current, 'typing')).catch(() => {}); // not worth a word
}

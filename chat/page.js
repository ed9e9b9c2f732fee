'use strict';

// ---- Texts: English stands where it is used, and this table has the Korean for it; {0} is a value -------------------

const korean = {
  '동네 chat': '동네 채팅',
  'Chat with your neighborhood. 이웃과 이야기해요.': '이웃과 이야기를 나눠 보세요.',
  'Your name': '이름',
  Continue: '시작하기',
  'Use letters, digits, periods, underscores or hyphens. Development mode needs no password.':
    '영문, 숫자, 마침표, 밑줄, 하이픈을 쓸 수 있어요. 개발 모드에서는 비밀번호가 필요 없어요.',
  'Login is required. Open chat through the gateway and log in there.':
    '로그인이 필요해요. 게이트웨이로 접속해서 로그인해 주세요.',
  Rooms: '채팅방',
  'Switch user': '사용자 전환',
  'Go to the home page to log out': '홈으로 이동해 로그아웃',
  'New room': '새 채팅방',
  'No rooms yet. Select + to create one.': '아직 채팅방이 없어요. + 버튼을 눌러 만들어 보세요.',
  'More rooms': '채팅방 더 보기',
  'Connecting…': '연결하는 중…',
  'Connection lost. Reconnecting…': '연결이 끊겼어요. 다시 연결하는 중…',
  'The server did not respond.': '서버가 응답하지 않아요.',
  'Loading…': '불러오는 중…',
  'Select a room, or start a new chat with a neighbor.':
    '채팅방을 선택하거나 이웃과 새 채팅을 시작해 보세요.',
  'You are not in this room.': '참여 중인 채팅방이 아니에요.',
  'You are no longer in this room.': '더 이상 참여 중인 채팅방이 아니에요.',
  'Join this room': '채팅방 참여하기',
  'Back to rooms': '채팅방 목록으로',
  'Room details': '채팅방 정보',
  Messages: '메시지 목록',
  'Earlier messages': '이전 메시지',
  '{0} Try again': '{0} 다시 시도',
  'New messages ↓': '새 메시지 ↓',
  Message: '메시지',
  Send: '보내기',
  Cancel: '취소',
  Close: '닫기',
  Dismiss: '닫기',
  Online: '접속 중',
  Offline: '오프라인',
  Channel: '채널',
  '{0} member': '{0}명',
  '{0} members': '{0}명',
  '{0} online': '{0}명 접속 중',
  'Only you': '나 혼자',
  ', online': ', 접속 중',
  '{0} unread': '읽지 않은 메시지 {0}개',
  'Only {0} can post in this channel.': '이 채널에는 {0} 님만 메시지를 보낼 수 있어요.',
  '{0} is typing': '{0} 님이 입력 중',
  '{0} are typing': '{0} 님이 입력 중',
  'typing…': '입력 중…',
  'New channel': '새 채널',
  'Say hello': '인사해 보세요',
  'You: {0}': '나: {0}',
  'Deleted message': '삭제된 메시지',
  Attachment: '첨부 파일',
  'Earlier message': '이전 메시지',
  New: '새 메시지',
  'This message was deleted.': '삭제된 메시지예요.',
  edited: '수정됨',
  Seen: '읽음',
  'Seen by {0}': '{0} 님이 읽음',
  Reply: '답장',
  Edit: '수정',
  Delete: '삭제',
  '{0}? Confirm': '{0} 확인',
  'Reply to {0}: {1}': '{0} 님에게 답장: {1}',
  'Editing: {0}': '수정 중: {0}',
  'sending…': '보내는 중…',
  'Not sent: {0}': '보내지 못했어요: {0}',
  'Try again': '재전송',
  Discard: '삭제',
  'Room type': '채팅방 종류',
  Direct: '1:1',
  'You and one neighbor': '이웃과 단둘이',
  Group: '그룹',
  'All members can post': '모두 함께 대화',
  'Only you can post': '나만 작성 가능',
  Name: '이름',
  Members: '대화 상대',
  'Enter one username.': '사용자 이름을 하나 입력해 주세요.',
  'Separate usernames with commas. You can add more people later.':
    '사용자 이름을 쉼표로 구분해 입력해 주세요. 나중에 더 초대할 수 있어요.',
  Create: '만들기',
  Rename: '이름 변경',
  'Add a neighbor': '이웃 초대하기',
  Add: '초대',
  Remove: '내보내기',
  you: '나',
  owner: '방장',
  'Search messages': '메시지 검색',
  'Search results': '검색 결과',
  'More messages': '메시지 더 보기',
  'Searching…': '검색 중…',
  'No messages found.': '검색 결과가 없어요.',
  '{0} message': '메시지 {0}개',
  '{0} messages': '메시지 {0}개',
  'Message requests': '대화 요청',
  'Archived · {0}': '보관함 · {0}',
  muted: '알림 꺼짐',
  '{0} wants to chat. They cannot see that you have read their messages until you accept.':
    '{0} 님이 대화를 요청했어요. 수락하기 전에는 상대방에게 읽음 표시가 보이지 않아요.',
  Accept: '수락',
  Block: '차단',
  Mute: '알림 끄기',
  'Turn off notifications': '새 메시지 알림을 받지 않아요',
  Archive: '보관하기',
  'Move below your other rooms': '목록 아래 보관함으로 옮겨요',
  Hide: '숨기기',
  'Hide until the next message': '새 메시지가 올 때까지 숨기기',
  'Notify me of new messages when this page is closed': '이 페이지를 닫아도 새 메시지 알림 받기',
  'Notifications are not available in this browser.': '이 브라우저에서는 알림을 받을 수 없어요.',
  'Notifications are blocked. Allow them for this site in your browser settings.':
    '알림이 차단되어 있어요. 브라우저 설정에서 이 사이트의 알림을 허용해 주세요.',
  Settings: '설정',
  'API reference': 'API 문서',
  'Blocked users': '차단한 사용자',
  Unblock: '차단 해제',
  'You have not blocked anyone. To block a user, open your chat with them and select ⓘ.':
    '차단한 사용자가 없어요. 차단하려면 상대방과의 채팅방에서 ⓘ를 눌러 주세요.',
  'Anyone can join with this link:': '이 링크로 누구나 채널에 참여할 수 있어요:',
  'Leave this room': '채팅방 나가기',
  'Block {0}': '{0} 님 차단',
  'Unblock {0}': '{0} 님 차단 해제',
  'Browse channels': '채널 둘러보기',
  Channels: '채널',
  'Filter by name': '이름으로 검색',
  'More channels': '채널 더 보기',
  'No channels found.': '채널을 찾지 못했어요.',
  'Unnamed channel': '이름 없는 채널',
  Join: '참여',
  'Join {0}': '{0} 참여',
  Open: '열기',
  'Open {0}': '{0} 열기',
};
const t = translator(korean);

translateMarkup(t);

// ---- What is known -------------------------------------------------------------------------------------------------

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

// ---- Requests ------------------------------------------------------------------------------------------------------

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

// ---- Rooms ---------------------------------------------------------------------------------------------------------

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

// Whom the user blocks. The stream does not tell of it, so that it is fetched again when it is shown.
const blocked = new Set();
let blockChanges = 0; // counts what was done here, which an answer may not know of yet

async function loadBlocked() {
  const before = blockChanges,
    names = [];
  try {
    for (let next = ''; next !== undefined;) {
      const page = await request(
        'GET',
        'blocks?limit=200' + (next && '&cursor=' + encodeURIComponent(next)),
      );
      names.push(...page.items);
      next = page.next;
    }
  } catch {
    return; // the next look at it tries again
  }
  if (before !== blockChanges) return;
  blocked.clear();
  names.forEach((name) => blocked.add(name));
  render();
}

// block blocks a user, or no longer. Messages, counts and requests are others then.
async function block(user, on) {
  await request(on ? 'PUT' : 'DELETE', pathOf('blocks', user));
  blockChanges++;
  on ? blocked.add(user) : blocked.delete(user);
  if (on && room()?.request) go('');
  for (const r of rooms.values()) if (r.members.includes(user)) r.forget();
  render();
  startAnew();
}

const titleOf = (r) =>
  r.name?.trim() ||
  r.members.filter((m) => m !== me).join(', ') ||
  (r.kind === 'direct' ? me : t('Only you'));
const partnerIn = (r) =>
  r.kind === 'direct' ? (r.members.find((m) => m !== me) ?? me) : undefined;
const activityOf = (r) => r.last?.at ?? r.created_at;

// ---- Messages ------------------------------------------------------------------------------------------------------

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

// ---- The stream ----------------------------------------------------------------------------------------------------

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

// ---- Showing it ----------------------------------------------------------------------------------------------------

// arrange makes parent's children those of items, in order: [{key, state, build}]. A child whose state is unchanged stays
// as it is, and focus stays where it was.
function arrange(parent, items) {
  const old = new Map(Array.from(parent.children, (node) => [node.dataset.key, node]));
  const focused = document.activeElement;
  let at = parent.firstElementChild;
  for (const { key, state, build } of items) {
    let node = old.get(key);
    old.delete(key);
    if (node?.arrangedState !== state) {
      const fresh = build();
      fresh.dataset.key = key;
      fresh.arrangedState = state;
      if (node) {
        const hadFocus = node.contains(document.activeElement);
        if (node === at) at = fresh;
        node.replaceWith(fresh);
        if (hadFocus) (fresh.querySelector('a') ?? fresh).focus();
      }
      node = fresh;
    }
    if (node === at) at = at.nextElementSibling;
    else parent.insertBefore(node, at);
  }
  for (const node of old.values()) node.remove();
  if (focused !== document.activeElement && focused?.isConnected && parent.contains(focused))
    focused.focus();
}

function avatar(name, { many = false, small = false, here = false, image = '' } = {}) {
  const node = make('span', {
    className: `avatar${many ? ' many' : ''}${small ? ' small' : ''}${here ? ' here' : ''}`,
    textContent: [...name][0] ?? '·',
  });
  node.ariaHidden = 'true';
  let hue = 7;
  for (const c of name) hue = (hue * 31 + c.codePointAt(0)) % 360;
  node.style.setProperty('--hue', hue);
  if (image) node.append(make('img', { referrerPolicy: 'no-referrer', alt: '', src: image })); // over the letter, which stays if it cannot be had
  return node;
}

// imageOf is the picture of what a room is about. One that a stranger chose is not fetched: its server would learn of the reader.
// The page's policy allows https, and http of its own origin.
const imageOf = ({ request: asks, item: { image = '' } = {} }) =>
  !asks && (image.startsWith('https:') || image.startsWith(location.origin + '/')) ? image : '';

const clock = new Intl.DateTimeFormat(navigator.language, { hour: 'numeric', minute: '2-digit' });
const day = new Intl.DateTimeFormat(navigator.language, {
  weekday: 'long',
  month: 'long',
  day: 'numeric',
});
const shortDay = new Intl.DateTimeFormat(navigator.language, { month: 'short', day: 'numeric' });
const dayOf = (at) => new Date(at).toDateString(); // with its year, and far quicker than day.format

let renderAsked = false;
function render() {
  if (renderAsked) return;
  renderAsked = true;
  queueMicrotask(renderNow);
}

function renderNow() {
  renderAsked = false;
  const unread = [...rooms.values()].reduce((sum, r) => sum + (r.settings.muted ? 0 : r.unread), 0);
  document.title = `${unread ? `(${unread}) ` : ''}${room() ? titleOf(room()) + ' · ' : ''}${t('동네 chat')}`;
  $('connection').hidden = chat.connection === 'live';
  $('connection').textContent =
    chat.connection === 'connecting' ? t('Connecting…') : t('Connection lost. Reconnecting…');
  $('connection').dataset.state = chat.connection;
  renderRooms();
  renderConversation();
  if ($('room-info').open) renderInfo();
  if ($('settings').open) renderSettings();
}

function renderRooms() {
  const list = [...rooms.values()].sort((a, b) => (activityOf(a) < activityOf(b) ? 1 : -1));
  const requests = list.filter((r) => r.request),
    archived = list.filter((r) => !r.request && r.settings.archived);
  arrange($('requests').querySelector('ul'), requests.map(roomItem));
  arrange($('rooms'), list.filter((r) => !r.request && !r.settings.archived).map(roomItem));
  arrange($('archived').querySelector('ul'), archived.map(roomItem));
  $('requests').hidden = requests.length === 0;
  $('archived').hidden = archived.length === 0;
  $('archived').firstElementChild.textContent = t('Archived · {0}', archived.length);
  $('no-rooms').hidden = !loaded || list.length > 0;
  $('more-rooms').hidden = roomsNext === undefined;
}

function roomItem(r) {
  const title = titleOf(r),
    partner = partnerIn(r),
    here = partner !== undefined && chat.online.has(partner),
    muted = r.settings.muted;
  const preview = previewOf(r),
    time = timeOf(activityOf(r)),
    isCurrent = r.id === current,
    image = imageOf(r),
    about = r.item?.title;
  return {
    key: r.id,
    state: JSON.stringify([
      title,
      here,
      preview,
      time,
      isCurrent,
      r.unread,
      r.kind,
      muted,
      image,
      about,
    ]),
    build: () => {
      const link = make(
        'a',
        { href: hashOf(r.id), className: `${r.unread ? 'unread' : ''}${muted ? ' muted' : ''}` },
        avatar(r.kind === 'channel' ? '#' : title, { many: !partner || image, here, image }),
        make(
          'span',
          { className: 'room-name', textContent: title },
          about && make('span', { className: 'item', textContent: ' · ' + about }),
          here && make('span', { className: 'hidden-text', textContent: t(', online') }),
          muted && make('span', { className: 'item', textContent: ' · ' + t('muted') }),
        ),
        make('time', { textContent: time, dateTime: activityOf(r) }),
        make('span', { className: 'preview', textContent: preview }),
        r.unread > 0 &&
          make('span', {
            className: 'badge',
            textContent: r.unread > 99 ? '99+' : r.unread,
            ariaLabel: t('{0} unread', r.unread),
          }),
      );
      if (isCurrent) link.ariaCurrent = 'true';
      return make('li', {}, link);
    },
  };
}

function previewOf(r) {
  if (r.typing.size)
    return (partnerIn(r) ? '' : [...r.typing.keys()].join(', ') + ' ') + t('typing…');
  const last = r.last;
  if (!last) return r.kind === 'channel' ? t('New channel') : t('Say hello');
  const text = (last.deleted ? t('Deleted message') : last.text || t('Attachment')).slice(0, 120);
  return last.from === me
    ? t('You: {0}', text)
    : partnerIn(r) || last.type
      ? text
      : `${last.from}: ${text}`;
}

function timeOf(at) {
  const then = new Date(at);
  return then.toDateString() === new Date().toDateString()
    ? clock.format(then)
    : shortDay.format(then);
}

function renderConversation() {
  const r = room();
  $('app').toggleAttribute('data-room', current !== '');
  for (const part of [document.querySelector('#conversation > header'), $('log'), $('foot')])
    part.hidden = !r;
  $('welcome').hidden = Boolean(r);
  if (!r) {
    $('messages').replaceChildren();
    $('welcome-text').textContent = currentError
      ? t(currentError)
      : current
        ? t('Loading…')
        : t('Select a room, or start a new chat with a neighbor.');
    $('join').hidden = currentError !== 'You are not in this room.';
    return;
  }
  const partner = partnerIn(r);
  $('title').textContent = titleOf(r);
  const presence =
    partner === undefined ? aboutMembers(r) : chat.online.has(partner) ? t('Online') : t('Offline');
  $('about').textContent = r.item?.title ? `${r.item.title} · ${presence}` : presence;
  const image = imageOf(r);
  arrange(
    $('picture'),
    image
      ? [{ key: image, state: '', build: () => avatar(r.item.title ?? '', { many: true, image }) }]
      : [],
  );
  $('request').hidden = !r.request;
  if (r.request)
    $('request').firstElementChild.textContent = t(
      '{0} wants to chat. They cannot see that you have read their messages until you accept.',
      strangerIn(r),
    );
  $('typing').textContent = r.typing.size
    ? t(r.typing.size > 1 ? '{0} are typing' : '{0} is typing', [...r.typing.keys()].join(', '))
    : '';
  const mayWrite = r.kind !== 'channel' || r.owner === me;
  $('composer').hidden = !mayWrite;
  $('listen').hidden = mayWrite;
  $('listen').textContent = t('Only {0} can post in this channel.', r.owner);
  $('older').hidden = r.floor === '';
  $('older').textContent = r.loading
    ? t('Loading…')
    : r.loadError
      ? t('{0} Try again', t(r.loadError))
      : t('Earlier messages');
  renderMessages(r);
}

const strangerIn = (r) => partnerIn(r) ?? r.owner;
const membersOf = (r) => t(r.members.length === 1 ? '{0} member' : '{0} members', r.members.length);

function aboutMembers(r) {
  const here = r.members.filter((m) => m !== me && chat.online.has(m)).length;
  return [r.kind === 'channel' && t('Channel'), membersOf(r), here > 0 && t('{0} online', here)]
    .filter(Boolean)
    .join(' · ');
}

const atEnd = () => $('log').scrollHeight - $('log').scrollTop - $('log').clientHeight < 40;
const toEnd = () => {
  $('log').scrollTop = $('log').scrollHeight;
};

// renderMessages keeps the end in view if it was, and otherwise what was in view where it was.
let arrangedRoom = '';
function renderMessages(r) {
  const log = $('log'),
    same = arrangedRoom === r.id;
  const stay = !target && (!same || atEnd());
  const list = r.messages;
  if (stay && list.length > shownMax) {
    for (const m of list.splice(0, list.length - shownMax / 2)) r.known.delete(m.id);
    r.floor = list[0].id;
    $('older').hidden = false;
  }
  const top = log.getBoundingClientRect().top;
  const messageNodes = () => [...$('messages').querySelectorAll('[data-id]')];
  const anchor = stay
    ? undefined
    : messageNodes().find((node) => node.getBoundingClientRect().bottom > top);
  const before = anchor?.getBoundingClientRect().top;
  const newest = same && list.at(-1)?.id > ($('messages').dataset.last ?? '');
  arrange($('messages'), itemsOf(r, list));
  $('messages').dataset.last = list.at(-1)?.id ?? '';
  arrangedRoom = r.id;
  const after = messageNodes().find((node) => node.dataset.id === anchor?.dataset.id); // it may have been built anew
  if (stay) toEnd();
  else if (after) log.scrollTop += after.getBoundingClientRect().top - before;
  if (stay) $('jump').hidden = true;
  else if (newest) $('jump').hidden = false;
}

// itemsOf are the lines of a room: days, the line above what is new, messages, and what is still to be sent.
function itemsOf(r, list) {
  const items = [];
  let previous,
    lined = newFrom === undefined;
  const seenBy = seenAt(r, list);
  for (const m of list) {
    if (!previous || dayOf(previous.at) !== dayOf(m.at)) {
      items.push({
        key: 'day ' + dayOf(m.at),
        state: '',
        build: () => make('li', { className: 'day', textContent: day.format(new Date(m.at)) }),
      });
      previous = undefined;
    }
    if (!lined && m.from !== me && m.id > newFrom) {
      lined = true;
      previous = undefined;
      items.push({
        key: 'new',
        state: '',
        build: () => make('li', { className: 'new', textContent: t('New') }),
      });
    }
    items.push(messageItem(r, m, previous, seenBy.get(m.id)));
    previous = m;
  }
  for (const item of r.pending) items.push(pendingItem(r, item));
  return items;
}

// seenAt tells at which own message others have arrived: id → names.
function seenAt(r, list) {
  const seen = new Map();
  for (const [user, read] of r.reads) {
    const last = list.findLast((m) => m.from === me && !m.deleted && m.id <= read);
    if (last && last === list.findLast((m) => m.from === me))
      seen.set(last.id, [...(seen.get(last.id) ?? []), user]);
  }
  return seen;
}

const closeMax = 5 * 60_000; // ms; messages closer than that stand together

function messageItem(r, m, previous, seenBy) {
  const joined = previous?.from === m.from && new Date(m.at) - new Date(previous.at) < closeMax;
  const quoted = m.reply_to && (r.known.get(m.reply_to) ?? {});
  const state = JSON.stringify([m, joined, quoted?.text, quoted?.deleted, seenBy]);
  return { key: m.id, state, build: () => messageNode(r, m, joined, quoted, seenBy) };
}

function messageNode(r, m, joined, quoted, seenBy) {
  if (m.type && !m.deleted) return noteNode(m);
  const mine = m.from === me;
  const bubble = make(
    'div',
    { className: 'bubble' },
    quoted && !m.deleted && quoteNode(quoted),
    (m.text || m.deleted) &&
      make('div', {
        className: 'text',
        textContent: m.deleted ? t('This message was deleted.') : m.text,
      }),
    ...(m.deleted ? [] : (m.attachments ?? [])).map(attachmentNode),
  );
  const meta = make(
    'div',
    { className: 'meta' },
    m.edited_at && !m.deleted && make('span', { textContent: t('edited') }),
    make('time', { textContent: clock.format(new Date(m.at)), dateTime: m.at }),
  );
  const node = make(
    'li',
    {
      className: `message${mine ? ' mine' : ''}${joined ? ' joined' : ''}${m.deleted ? ' gone' : ''}`,
      tabIndex: -1,
    },
    avatar(m.from, { small: true }),
    make(
      'div',
      {},
      make('p', { className: mine ? 'hidden-text' : 'author', textContent: m.from }),
      make('div', { className: 'row' }, bubble, meta),
      seenBy &&
        make('p', {
          className: 'seen',
          textContent: partnerIn(r) ? t('Seen') : t('Seen by {0}', seenBy.join(', ')),
        }),
      !m.deleted && actionsNode(r, m, mine),
    ),
  );
  node.dataset.id = m.id;
  return node;
}

// noteNode is a message of the system, whose type this page need not know.
function noteNode(m) {
  const node = make(
    'li',
    { className: 'message note', tabIndex: -1 },
    make(
      'div',
      {},
      make('p', { className: 'text', textContent: m.text }),
      make('time', {
        className: 'meta',
        textContent: clock.format(new Date(m.at)),
        dateTime: m.at,
      }),
    ),
  );
  node.dataset.id = m.id;
  return node;
}

const quoteNode = (quoted) =>
  make('span', {
    className: 'quote',
    textContent: quoted.deleted
      ? t('Deleted message')
      : quoted.text
        ? `${quoted.from}: ${quoted.text}`
        : t('Earlier message'),
  });

function attachmentNode({ url, type }) {
  const to = URL.canParse(url) ? new URL(url) : null;
  const text = `📎 ${to?.host ?? url} (${type})`;
  if (!to || !/^https?:$/.test(to.protocol))
    return make('span', { className: 'attachment', textContent: text });
  return make('a', {
    className: 'attachment',
    textContent: text,
    href: to.href,
    target: '_blank',
    rel: 'noopener noreferrer',
  });
}

function actionsNode(r, m, mine) {
  const mayWrite = r.kind !== 'channel' || r.owner === me;
  const bar = make(
    'div',
    { className: 'actions' },
    mayWrite &&
      make('button', { textContent: t('Reply'), onclick: () => startPurpose({ reply: m }) }),
    mine &&
      make('button', {
        className: 'edit',
        textContent: t('Edit'),
        onclick: () => startPurpose({ edit: m }),
      }),
    (mine || (r.owner === me && r.kind !== 'direct')) &&
      sureButton(t('Delete'), () => change('DELETE', m)),
  );
  return bar.children.length > 0 && bar;
}

// sureButton does its work at the second press.
function sureButton(label, action) {
  const button = make('button', { className: 'wrong-button', textContent: label });
  button.onblur = () => {
    button.textContent = label;
    delete button.dataset.sure;
  };
  button.onclick = () => {
    if (button.dataset.sure) return action();
    button.dataset.sure = 'yes';
    button.textContent = t('{0}? Confirm', label);
    button.focus(); // Safari does not by itself
  };
  return button;
}

function pendingItem(r, item) {
  return {
    key: 'pending ' + item.key,
    state: item.state + item.error,
    build: () => {
      const failed = item.state === 'failed';
      return make(
        'li',
        { className: `message mine ${failed ? 'failed' : 'waiting'}`, tabIndex: -1 },
        make(
          'div',
          {},
          make(
            'div',
            { className: 'row' },
            make(
              'div',
              { className: 'bubble' },
              make('div', { className: 'text', textContent: item.text }),
            ),
            make('div', { className: 'meta', textContent: failed ? '' : t('sending…') }),
          ),
          failed &&
            make(
              'p',
              {
                className: 'failure',
                role: 'alert',
                textContent: t('Not sent: {0}', t(item.error)),
              },
              make('button', {
                textContent: t('Try again'),
                onclick: () => {
                  r.deliver(item);
                  render();
                },
              }),
              make('button', {
                textContent: t('Discard'),
                onclick: () => {
                  r.discard(item);
                  render();
                },
              }),
            ),
        ),
      );
    },
  };
}

// ---- What people do ------------------------------------------------------------------------------------------------

function startPurpose(next) {
  purpose = next;
  const m = next?.edit ?? next?.reply;
  $('purpose').hidden = !m;
  $('purpose').firstElementChild.textContent = !m
    ? ''
    : next.edit
      ? t('Editing: {0}', m.text)
      : t('Reply to {0}: {1}', m.from, m.text);
  if (next?.edit) setText(m.text);
  if (m) $('text').focus();
}

function endPurpose() {
  if (purpose?.edit) setText('');
  startPurpose(null);
}

function setText(text) {
  $('text').value = text;
  $('text').style.height = '';
  if (text) $('text').style.height = `${$('text').scrollHeight}px`;
}

function submit() {
  const text = $('text').value.trim(),
    r = room();
  if (!r || text === '') return;
  if (purpose?.edit) {
    if (text !== purpose.edit.text) change('PATCH', purpose.edit, { text });
  } else {
    r.send(text, purpose?.reply?.id);
    newFrom = undefined;
    renderNow();
    toEnd();
  }
  startPurpose(null);
  setText('');
  drafts.delete(r.id);
  typingSent = 0;
}

$('composer').onsubmit = (e) => {
  e.preventDefault();
  submit();
};
$('text').oninput = () => {
  setText($('text').value);
  if (purpose?.edit) return;
  drafts.set(current, $('text').value);
  if ($('text').value.trim()) tellTyping();
};
$('text').onkeydown = (e) => {
  if (e.isComposing || e.keyCode === 229) return; // Enter belongs to the input method while it puts a syllable together
  if (e.key === 'Enter' && !e.shiftKey && !matchMedia('(pointer: coarse)').matches) {
    e.preventDefault();
    submit();
  } else if (e.key === 'Escape' && purpose) {
    endPurpose();
  } else if (e.key === 'ArrowUp' && $('text').value === '' && room()) {
    const mine = room().messages.findLast((m) => m.from === me && !m.deleted);
    if (mine) {
      e.preventDefault();
      startPurpose({ edit: mine });
    }
  }
};
$('purpose-end').onclick = endPurpose;
$('log').onscroll = () => {
  if (atEnd()) {
    $('jump').hidden = true;
    markRead();
  }
  if ($('log').scrollTop < 150 && room()?.floor && !room().loadError && !target) loadOlder(room());
};
$('log').onkeydown = (e) => {
  // the arrows go through the messages; Tab then reaches what can be done with one
  if ((e.key !== 'ArrowUp' && e.key !== 'ArrowDown') || e.target.closest('button')) return;
  const all = [...$('messages').querySelectorAll('.message')];
  const at = all.indexOf(document.activeElement);
  const next = all[at < 0 ? all.length - 1 : at + (e.key === 'ArrowUp' ? -1 : 1)];
  if (next) {
    e.preventDefault();
    next.focus();
  }
};
$('older').onclick = () => room() && loadOlder(room());
$('jump').onclick = toEnd;
$('back').onclick = () => {
  location.hash = hashOf('');
};
$('more-rooms').onclick = () => loadRooms(roomsNext).catch(showError);
$('leave-session').onclick = () => {
  sessionStorage.removeItem('user');
  if (signedIn) return location.assign('../'); // logging out is the gateway's
  location.hash = '';
  location.reload();
};
$('join').onclick = () =>
  request('POST', pathOf('rooms', current, 'members'), { user: me }).then(openRoom, showError);

// ---- Dialogs -------------------------------------------------------------------------------------------------------

for (const dialog of document.querySelectorAll('dialog')) {
  for (const button of dialog.querySelectorAll('[data-close]'))
    button.onclick = () => dialog.close();
  dialog.onclick = (e) => {
    if (e.target === dialog) dialog.close();
  };
}

const complain = (dialog, error) => {
  dialog.querySelector('.error').textContent = error ? t(error.message) : '';
};

let createKey = '';
$('new-room-button').onclick = () => {
  $('new-room').querySelector('form').reset();
  describeKind();
  $('new-room').showModal();
  $('room-members').focus();
};

function describeKind() {
  const kind = $('new-room').querySelector(':checked').value;
  createKey = newKey(); // another request than before
  complain($('new-room'));
  $('room-name-label').hidden = kind === 'direct';
  $('room-members').required = kind === 'direct';
  $('members-hint').textContent =
    kind === 'direct'
      ? t('Enter one username.')
      : t('Separate usernames with commas. You can add more people later.');
}
$('new-room').oninput = describeKind;

$('new-room').querySelector('form').onsubmit = async (e) => {
  e.preventDefault();
  const kind = $('new-room').querySelector(':checked').value;
  const members = $('room-members')
    .value.split(/[\s,]+/)
    .filter(Boolean);
  const name = kind === 'direct' ? undefined : $('room-name').value.trim() || undefined;
  try {
    const made = await request('POST', 'rooms', { kind, name, members }, createKey);
    merge(made);
    $('new-room').close();
    location.hash = hashOf(made.id);
    render();
  } catch (error) {
    complain($('new-room'), error);
  }
};

$('info').onclick = () => {
  complain($('room-info'));
  $('rename-name').value = room().name ?? '';
  $('add-name').value = '';
  renderInfo();
  loadBlocked();
  $('room-info').showModal();
};

function renderInfo() {
  const r = room();
  if (!r) return $('room-info').close();
  const owner = r.owner === me,
    partner = partnerIn(r);
  $('room-info-title').textContent = titleOf(r);
  $('rename').hidden = r.kind === 'direct' || (r.kind === 'channel' && !owner);
  $('add-member').hidden = $('rename').hidden;
  $('link-hint').hidden = r.kind !== 'channel';
  $('link').textContent = new URL('#room=' + r.id, location);
  $('muted').checked = r.settings.muted;
  $('archive').checked = r.settings.archived;
  $('block').hidden = partner === undefined || partner === me;
  $('block').textContent = t(blocked.has(partner) ? 'Unblock {0}' : 'Block {0}', partner);
  $('members-title').textContent = membersOf(r);
  arrange(
    $('members'),
    r.members.map((name) => {
      const here = name === me || chat.online.has(name);
      return {
        key: name,
        state: `${here} ${owner}`,
        build: () =>
          make(
            'li',
            {},
            avatar(name, { small: true, here }),
            make(
              'span',
              { textContent: name },
              make('small', {
                textContent: [
                  name === me && t('you'),
                  name === r.owner && r.kind !== 'direct' && t('owner'),
                ]
                  .filter(Boolean)
                  .join(', '),
              }),
            ),
            owner &&
              name !== me &&
              r.kind !== 'direct' &&
              sureButton(t('Remove'), () => inRoom('DELETE', ['members', name])),
          ),
      };
    }),
  );
}

// inRoom does something to the open room and fetches it again.
async function inRoom(method, path, body) {
  const id = current;
  try {
    await request(
      method,
      pathOf('rooms', id, ...path),
      body,
      method === 'POST' ? newKey() : undefined,
    );
    complain($('room-info'));
    await refresh(id);
    return true;
  } catch (error) {
    complain($('room-info'), error);
  }
}

$('rename').onsubmit = (e) => {
  e.preventDefault();
  inRoom('PATCH', [], { name: $('rename-name').value.trim() });
};
$('add-member').onsubmit = async (e) => {
  e.preventDefault();
  if (await inRoom('POST', ['members'], { user: $('add-name').value.trim() }))
    $('add-name').value = '';
};
const leaveButton = sureButton(t('Leave this room'), async () => {
  if (!(await inRoom('DELETE', ['members', me]))) return;
  $('room-info').close();
  location.hash = hashOf('');
});
leaveButton.id = 'leave';
$('block').after(leaveButton);
// trying does something in a dialog, which shows why it cannot be done.
async function trying(dialog, action) {
  try {
    await action();
    complain(dialog);
  } catch (error) {
    complain(dialog, error);
  }
  render();
}

$('block').onclick = () =>
  trying($('room-info'), () => block(partnerIn(room()), !blocked.has(partnerIn(room()))));
$('muted').onchange = () =>
  trying($('room-info'), () => configure(room(), { muted: $('muted').checked }));
$('archive').onchange = () =>
  trying($('room-info'), () => configure(room(), { archived: $('archive').checked }));
$('hide').onclick = () =>
  trying($('room-info'), async () => {
    await configure(room(), { hidden: true });
    $('room-info').close();
    go('');
  });

$('request').append(
  make('button', {
    id: 'accept',
    className: 'main-button',
    textContent: t('Accept'),
    onclick: () => {
      const r = room();
      request('POST', pathOf('rooms', r.id, 'accept')).then(() => {
        touch(r.id);
        r.request = false;
        render();
        markRead();
      }, showError);
      $('text').focus();
    },
  }),
  sureButton(t('Block'), () => block(strangerIn(room()), true).catch(showError)),
);

$('settings-button').onclick = () => {
  complain($('settings'));
  $('push').disabled = !canPush;
  $('push').checked = canPush && Boolean(chat.pushId);
  $('push-hint').textContent = canPush ? '' : t('Notifications are not available in this browser.');
  renderSettings();
  loadBlocked();
  $('settings').showModal();
};

function renderSettings() {
  $('none-blocked').hidden = blocked.size > 0;
  arrange(
    $('blocked'),
    [...blocked].sort().map((name) => ({
      key: name,
      state: '',
      build: () =>
        make(
          'li',
          {},
          avatar(name, { small: true }),
          make('span', { textContent: name }),
          make('button', {
            className: 'line-button',
            textContent: t('Unblock'),
            ariaLabel: t('Unblock {0}', name),
            onclick: () => trying($('settings'), () => block(name, false)),
          }),
        ),
    })),
  );
}

// ---- Browsing channels ---------------------------------------------------------------------------------------------

let channelLoads = 0; // counts the loads, so that a response for an older filter is dropped
let channelTimer = 0;

// loadChannels appends the page at a cursor to the list. Without a cursor, it replaces the list.
async function loadChannels(cursor = '') {
  const load = ++channelLoads;
  const name = $('channel-filter').value.trim();
  if (!cursor) {
    $('channel-list').replaceChildren();
    $('more-channels').hidden = true;
  }
  complain($('channels'));
  $('channels-status').textContent = t('Searching…');
  try {
    const page = await request('GET', 'channels?' + new URLSearchParams({ name, cursor }));
    if (load !== channelLoads) return;
    if (page.items.length === 0 && page.next) return loadChannels(page.next);
    $('channel-list').append(...page.items.map(channelItem));
    $('channels-status').textContent = $('channel-list').firstChild ? '' : t('No channels found.');
    $('more-channels').hidden = !page.next;
    $('more-channels').onclick = () => loadChannels(page.next);
  } catch (error) {
    if (load !== channelLoads) return;
    $('channels-status').textContent = '';
    complain($('channels'), error);
  }
}

function channelItem(channel) {
  const name = channel.name?.trim() || t('Unnamed channel');
  const count = channel.member_count;
  return make(
    'li',
    {},
    avatar('#', { many: true }),
    make(
      'span',
      {},
      make('span', { className: 'room-name', textContent: name }),
      make('small', { textContent: t(count === 1 ? '{0} member' : '{0} members', count) }),
    ),
    make('button', {
      className: 'line-button',
      textContent: t(channel.joined ? 'Open' : 'Join'),
      ariaLabel: t(channel.joined ? 'Open {0}' : 'Join {0}', name),
      onclick: () => trying($('channels'), () => enterChannel(channel)),
    }),
  );
}

// enterChannel joins a channel if the user is not a member yet, and opens it.
async function enterChannel({ id, joined }) {
  if (!joined) await request('POST', pathOf('rooms', id, 'members'), { user: me });
  $('channels').close();
  go(id);
}

$('browse-channels').onclick = () => {
  $('channel-filter').value = '';
  loadChannels();
  $('channels').showModal();
};
$('channel-filter').oninput = () => {
  clearTimeout(channelTimer);
  channelTimer = setTimeout(loadChannels, findDelay);
};

// ---- Web Push: the browser tells of messages while the page is closed ----------------------------------------------

const canPush = 'serviceWorker' in navigator && 'PushManager' in window; // browsers have neither on a page that came by http from another machine

async function subscribe() {
  // First of all, as some browsers ask their user only right after he has pressed something.
  if ((await Notification.requestPermission()) !== 'granted')
    throw new Error(
      'Notifications are blocked. Allow them for this site in your browser settings.',
    );
  await chat.enablePush();
}

$('push').onchange = async () => {
  $('push').disabled = true;
  await trying($('settings'), $('push').checked ? subscribe : () => chat.disablePush());
  $('push').disabled = false;
  $('push').checked = Boolean(chat.pushId);
  $('push').focus();
};
if (canPush) navigator.serviceWorker.addEventListener('message', ({ data }) => go(data.room)); // its notification was pressed

// ---- Finding messages ----------------------------------------------------------------------------------------------

let found = []; // messages, the newest first
let foundNext; // cursor; undefined at the end
let findTimer = 0,
  findings = 0; // counts what was looked for: an answer to older words is dropped

function find() {
  clearTimeout(findTimer);
  findings++;
  found = [];
  foundNext = '';
  const words = $('words').value.trim();
  $('lists').hidden = words !== '';
  $('found').hidden = words === '';
  renderFound();
  if (words) findMore(words);
}

// findMore goes on until there is something to show: one answer looks through a part of the history alone.
async function findMore(words) {
  const turn = findings,
    enough = found.length + foundMin;
  try {
    while (foundNext !== undefined && found.length < enough) {
      $('found-count').textContent = t('Searching…');
      const page = await request(
        'GET',
        'messages?' + new URLSearchParams({ q: words, ...(foundNext && { cursor: foundNext }) }),
      );
      if (turn !== findings) return;
      found.push(...page.items);
      foundNext = page.next;
      renderFound();
    }
  } catch (error) {
    if (turn === findings) $('found-count').textContent = t(error.message);
  }
}

function renderFound() {
  const count = found.length;
  $('found-count').textContent = count
    ? t(count === 1 ? '{0} message' : '{0} messages', foundNext === undefined ? count : count + '+')
    : t('No messages found.');
  $('more-found').hidden = !foundNext || !count;
  arrange(
    $('found').querySelector('ul'),
    found.map((m) => ({
      key: m.id,
      state: '',
      build: () => {
        const r = rooms.get(m.room);
        return make(
          'li',
          {},
          make(
            'a',
            { href: hashOf(m.room, m.id) },
            avatar(m.from),
            make('span', { className: 'room-name', textContent: r ? titleOf(r) : m.from }),
            make('time', { textContent: timeOf(m.at), dateTime: m.at }),
            make('span', {
              className: 'preview',
              textContent: m.from === me ? t('You: {0}', m.text) : m.text,
            }),
          ),
        );
      },
    })),
  );
}

$('words').oninput = () => {
  clearTimeout(findTimer);
  findTimer = setTimeout(find, $('words').value ? findDelay : 0);
};
$('search').onsubmit = (e) => {
  e.preventDefault();
  find();
};
$('more-found').onclick = () => findMore($('words').value.trim());

// ---- Start: #user=minji&room=…&message=… says who and where --------------------------------------------------------

const hashOf = (id, message) =>
  '#' + new URLSearchParams({ user: me, ...(id && { room: id }), ...(message && { message }) });

function navigate() {
  const wanted = new URLSearchParams(location.hash.slice(1));
  const user = signedIn || wanted.get('user') || sessionStorage.getItem('user') || '';
  if (me && user !== me) return location.reload(); // another user is another page
  const next = wanted.get('room') ?? '';
  target = wanted.get('message') ?? '';
  if (next !== current) {
    current = next;
    $('room-info').close();
    startPurpose(null);
    setText(drafts.get(current) ?? '');
    $('jump').hidden = true;
    if (loaded) openRoom();
  } else if (wanted.get('message') && loaded) {
    openRoom();
  }
  if (!me && user) begin(user);
}

function begin(user) {
  me = user;
  sessionStorage.setItem('user', user);
  $('sign-in').hidden = true;
  $('app').hidden = false;
  $('me').textContent = me;
  if (location.hash !== hashOf(current)) history.replaceState(null, '', hashOf(current));
  follow();
  render();
}

$('sign-in').querySelector('form').onsubmit = (e) => {
  e.preventDefault();
  begin($('name').value);
};
addEventListener('hashchange', navigate);
addEventListener('online', () => chat?.wake());
addEventListener('pagehide', () => chat?.stop()); // the browser may keep a page that one left, but nobody is there
addEventListener('pageshow', (e) => {
  if (e.persisted) chat?.start();
});
document.addEventListener('visibilitychange', () => {
  if (document.visibilityState === 'visible') markRead();
});

// logIn opens the gateway's login page, which returns to this page.
function logIn() {
  location.assign('../login?next=' + encodeURIComponent(location.pathname) + location.hash);
}

// Behind a gateway its session says who it is, and without one it asks to log in; in development mode anybody says a name.
async function start() {
  ({ Chat, newKey } = await import('./client.js'));
  const answer = await fetch('whoami', {
    cache: 'no-store',
    signal: AbortSignal.timeout(15_000),
  }).catch(() => null);
  const who = answer?.ok ? await answer.json().catch(() => null) : null;
  if (answer?.status === 401) {
    if (location.pathname !== '/') return logIn();
    $('name-hint').textContent = t(
      'Login is required. Open chat through the gateway and log in there.',
    );
  }
  if (who && !who.open) {
    signedIn = who.user;
    $('leave-session').title = $('leave-session').ariaLabel = t('Go to the home page to log out');
  }
  $('sign-in').hidden = false;
  navigate();
}

start();

// The parts of the open room around its messages: the header, the item and the chat request.
'use strict';

// renderConversation renders the open room. The scroll argument is the scroll position that
// measureScroll returned before the page changed.
function renderConversation(scroll) {
  const room = currentRoom();
  document.body.classList.toggle('immersive', currentRoomId !== '');
  $('welcome').hidden = Boolean(room);
  for (const id of ['room-header', 'log', 'foot']) $(id).hidden = !room;
  $('item').hidden = !room?.item;
  if (!room) return renderWelcome();
  setText($('title'), titleOf(room));
  setText($('about'), presenceOf(room));
  setText($('typing'), typingTextOf(room));
  if (room.item) renderItem(room);
  renderRequest(room);
  renderComposer(room);
  renderLog(room, scroll);
}

function renderWelcome() {
  clearLog();
  let text = t('Select a chat, or start a new one.');
  if (currentRoomError) text = describeError(currentRoomError);
  else if (currentRoomId) text = t('Loading…');
  setText($('welcome-text'), text);
  $('join').hidden = currentRoomError?.code !== 'not-a-member';
  setLink($('welcome-back'), currentRoomId && hashOf(''));
}

function presenceOf(room) {
  const partner = partnerOf(room);
  if (partner && isGone(partner)) return '';
  if (partner && room.request) return t('Chat request');
  if (partner) return chat.online.has(partner) ? t('Online') : t('Offline');
  const online = room.members.filter((user) => user !== me && chat.online.has(user)).length;
  return joinParts(
    room.kind === 'channel' && t('Channel'),
    formatMemberCount(room.members.length),
    online > 0 && t('{0} online', online),
  );
}

function typingTextOf(room) {
  if (room.typing.size === 0) return '';
  const names = namesOf(room.typing.keys());
  return t(room.typing.size > 1 ? '{0} are typing' : '{0} is typing', names);
}

function renderItem(room) {
  const view = {
    title: itemTitleOf(room) || t('Item'),
    price: translationOf(room.currentItem?.price),
    status: translationOf(room.currentItem?.status),
    image: itemImageOf(room),
    link: itemLinkOf(room),
  };
  updateChildren($('item'), [{ key: room.id, view, build: makeItemBar }]);
}

function makeItemBar({ title, price, status, image, link }) {
  const summary = make(
    'span',
    { className: 'summary' },
    make('span', { className: 'name' }, title),
    price && make('strong', {}, price),
    status && make('span', { className: 'status' }, status),
  );
  return make(
    link ? 'a' : 'div',
    { href: link || undefined },
    makeAvatar(title, { square: true, image }),
    summary,
    link && make('span', { className: 'view' }, t('View item')),
  );
}

function renderRequest(room) {
  $('request').hidden = !room.request;
  if (!room.request) return;
  const name = nameOf(requesterOf(room));
  let text = t('{0} wants to chat.', name);
  if (!partnerOf(room)) text = t('{0} invited you to this room.', name);
  else if (room.item) text = t('{0} is asking about this item.', name);
  setText($('request-text'), text);
}

async function acceptRequest() {
  const room = currentRoom();
  $('text').focus();
  await request('POST', pathOf('rooms', room.id, 'accept'));
  recordEvent(room.id);
  room.request = false;
  render();
  markRead();
}

const joinRoom = (id) => request('POST', pathOf('rooms', id, 'members'), { user: me });
const blockRequester = () => setBlocked(requesterOf(currentRoom()), true).catch(showError);

$('accept').onclick = () => acceptRequest().catch(showError);
$('accept').after(makeConfirmButton(t('Block'), blockRequester));
$('back').onclick = () => goToRoom('');
$('join').onclick = () => joinRoom(currentRoomId).then(openRoom, showError);

// The list of rooms: chat requests first, then the user's rooms, then archived ones.
'use strict';

const maxPreviewLength = 200;

function renderRoomList() {
  const all = [...rooms.values()].sort((a, b) => (activityOf(a) < activityOf(b) ? 1 : -1));
  const requests = all.filter((room) => room.request);
  const active = all.filter((room) => !room.request && !room.settings.archived);
  const archived = all.filter((room) => !room.request && room.settings.archived);
  updateChildren($('requests').querySelector('ul'), requests.map(roomItem));
  updateChildren($('rooms'), active.map(roomItem));
  updateChildren($('archived').querySelector('ul'), archived.map(roomItem));
  $('requests').hidden = requests.length === 0;
  setText($('requests-title'), t('Chat requests · {0}', requests.length));
  $('archived').hidden = archived.length === 0;
  setText($('archived').firstElementChild, t('Archived · {0}', archived.length));
  $('no-rooms').hidden = !loaded || all.length > 0;
  $('more-rooms').hidden = roomsCursor === undefined;
}

function roomItem(room) {
  const view = {
    ...roomSummary(room),
    href: hashOf(room.id),
    at: activityOf(room),
    time: formatRecent(activityOf(room)),
    preview: previewOf(room),
    online: chat.online.has(partnerOf(room)),
    muted: room.settings.muted,
    unread: room.unread,
    isCurrent: room.id === currentRoomId,
  };
  return { key: room.id, view, build: makeRoomRow };
}

// roomSummary returns the fields of a row that identify its room.
function roomSummary(room) {
  const title = titleOf(room);
  return {
    title,
    avatar: room.kind === 'channel' ? '#' : title,
    isDirect: room.kind === 'direct',
    item: itemTitleOf(room),
    image: itemImageOf(room),
  };
}

function previewOf(room) {
  if (room.typing.size > 0) return partnerOf(room) ? t('typing…') : typingTextOf(room);
  if (!room.last) return t('No messages yet');
  const isFromPartner = room.last.from === partnerOf(room);
  const preview = isFromPartner ? summaryOf(room.last) : summaryWithSender(room.last);
  return preview.slice(0, maxPreviewLength);
}

// makeRoomRow builds a row of the list of rooms or of the search results.
function makeRoomRow(view) {
  const { unread, muted, online, image } = view;
  const heading = make(
    'span',
    { className: 'room-heading' },
    make('strong', { className: 'room-name' }, view.title),
    online && make('span', { className: 'hidden-text' }, t('Online')),
    view.item && make('span', { className: 'item' }, view.item),
    muted && make('span', { className: 'tag' }, t('muted')),
  );
  const badge = { className: 'badge', role: 'img', ariaLabel: t('{0} unread', unread) };
  const link = make(
    'a',
    { href: view.href, className: classes({ unread, muted }) },
    makeAvatar(view.avatar, { square: !view.isDirect || image, online, image }),
    heading,
    make('time', { dateTime: view.at }, view.time),
    make('span', { className: 'preview' }, view.preview),
    unread > 0 && make('span', badge, formatBadge(unread)),
  );
  if (view.isCurrent) link.ariaCurrent = 'true';
  return make('li', {}, link);
}

$('more-rooms').onclick = () => loadRooms(roomsCursor).catch(showError);

'use strict';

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

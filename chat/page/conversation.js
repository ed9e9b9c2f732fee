'use strict';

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

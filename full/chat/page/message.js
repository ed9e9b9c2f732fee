// Builds the elements of messages.
'use strict';

// Consecutive messages from one sender share a heading if they are less than this far apart.
const maxGroupGapMs = 5 * 60_000;

// messageItems returns the items to pass to updateChildren: a room's messages, followed by the ones
// that are not sent yet.
function messageItems(room, messages) {
  const isUnread = (message) => message.from !== me && message.id > unreadAfter;
  const firstUnread = unreadAfter !== undefined && messages.find(isUnread);
  const lastOwn = messages.findLast((message) => message.from === me);
  const canPost = !postingBarrierOf(room);
  const items = messages.map((message, i) => {
    const previous = messages[i - 1];
    const startsDay = !previous || !isSameDay(previous.at, message.at);
    const startsUnread = message === firstUnread;
    const view = {
      message,
      startsDay,
      startsUnread,
      isGrouped: !startsDay && !startsUnread && continuesGroup(previous, message),
      author: message.type ? '' : nameOf(message.from),
      quote: quoteOf(room, message),
      seen: message === lastOwn && seenTextOf(room, message),
      canPost,
      canModerate: room.owner === me && room.kind !== 'direct',
    };
    return { key: message.id, view, build: makeMessageRow };
  });
  return [...items, ...room.pending.map((pending) => pendingItem(room, pending))];
}

function continuesGroup(previous, message) {
  const gapMs = new Date(message.at) - new Date(previous.at);
  return !previous.type && previous.from === message.from && gapMs < maxGroupGapMs;
}

function quoteOf(room, message) {
  if (!message.reply_to || message.deleted) return '';
  const quoted = room.known.get(message.reply_to);
  return quoted ? summaryWithSender(quoted) : t('Earlier message');
}

function seenTextOf(room, message) {
  const readers = [...room.reads.keys()].filter((user) => room.reads.get(user) >= message.id);
  if (readers.length === 0 || message.deleted) return '';
  return partnerOf(room) ? t('Seen') : t('Seen by {0}', namesOf(readers));
}

function makeMessageRow(view) {
  const { message } = view;
  const node = message.type ? makeNotice(message) : makeMessage(view);
  node.dataset.id = message.id;
  node.tabIndex = -1;
  return make(
    'li',
    {},
    view.startsDay && make('p', { className: 'day' }, formatDay(message.at)),
    view.startsUnread && make('p', { className: 'new' }, t('New')),
    node,
  );
}

const makeTime = (message) => make('time', { dateTime: message.at }, formatTime(message.at));

const makeText = (message) =>
  make('div', { className: 'text' }, message.deleted ? t('Deleted message') : textOf(message));

// makeNotice builds a system message. All types of system message look the same.
function makeNotice(message) {
  const time = make('div', { className: 'meta' }, makeTime(message));
  return make('div', { className: 'message note' }, make('div', {}, makeText(message), time));
}

function makeMessage(view) {
  const { message, author, quote, seen } = view;
  const { deleted } = message;
  const mine = message.from === me;
  const bubble = make(
    'div',
    { className: 'bubble' },
    quote && make('span', { className: 'quote' }, quote),
    (message.text || deleted) && makeText(message),
    !deleted && message.attachments?.map(makeAttachment),
  );
  const edited = message.edited_at && !deleted && make('span', {}, t('edited'));
  const meta = make('div', { className: 'meta' }, edited, makeTime(message));
  const body = make(
    'div',
    {},
    make('p', { className: mine ? 'hidden-text' : 'author' }, author),
    make('div', { className: 'row' }, bubble, meta),
    seen && make('p', { className: 'seen' }, seen),
    !deleted && makeActions(view),
  );
  const className = classes({ message: true, mine, grouped: view.isGrouped, deleted });
  return make('div', { className }, makeAvatar(author, { small: true }), body);
}

// makeAttachment shows an image inline if it is on this site. Any other attachment is only a link.
function makeAttachment({ url: text, type }) {
  const url = parseWebURL(text);
  if (!url) return make('span', { className: 'attachment' }, `📎 ${text} (${type})`);
  const content =
    isSameOrigin(url) && type.startsWith('image/')
      ? make('img', { alt: t('Photo'), loading: 'lazy', src: url.href })
      : `📎 ${url.host} (${type})`;
  const link = { href: url.href, target: '_blank', rel: 'noopener noreferrer' };
  return make('a', { className: 'attachment', ...link }, content);
}

function makeActions({ message, canPost, canModerate }) {
  const mine = message.from === me;
  const report = !mine && messageReportLink(message);
  const actions = [
    canPost && button(t('Reply'), () => startReply(message)),
    canPost && mine && button(t('Edit'), () => startEdit(message)),
    (mine || canModerate) && makeConfirmButton(t('Delete'), () => changeMessage('DELETE', message)),
    report && make('a', { href: report }, t('Report')),
  ].filter(Boolean);
  return actions.length > 0 && make('div', { className: 'actions' }, actions);
}

// changeMessage edits or deletes a message.
async function changeMessage(method, message, body) {
  const path = pathOf('rooms', message.room, 'messages', message.id);
  try {
    const changed = await request(method, path, body);
    rooms.get(message.room)?.learn(changed ?? { ...message, deleted: true });
    render();
  } catch (error) {
    showError(error);
  }
}

function pendingItem(room, pending) {
  const failure = pending.state === 'failed' ? describeError(pending.refusal) : '';
  const build = () => make('li', {}, makePending(room, pending, failure));
  return { key: 'pending ' + pending.key, view: { failure }, build };
}

function makePending(room, pending, failure) {
  const retry = button(t('Try again'), () => {
    room.deliver(pending);
    render();
  });
  const discard = button(t('Discard'), () => {
    room.discard(pending);
    render();
  });
  const bubble = make('div', { className: 'bubble' }, makeText(pending));
  const meta = make('div', { className: 'meta' }, !failure && t('sending…'));
  const reason = t('Not sent. {0}', failure);
  const body = make(
    'div',
    {},
    make('div', { className: 'row' }, bubble, meta),
    failure && make('p', { className: 'failure', role: 'alert' }, reason, retry, discard),
  );
  const className = `message mine ${failure ? 'failed' : 'waiting'}`;
  return make('div', { className, tabIndex: -1 }, body);
}

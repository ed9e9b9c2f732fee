'use strict';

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

'use strict';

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

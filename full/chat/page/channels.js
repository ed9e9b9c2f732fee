// The dialog for finding and joining channels.
'use strict';

// channelLoads counts the calls of loadChannels, so that a response for an older filter is dropped.
let channelLoads = 0;
let channelTimer = 0;

// loadChannels appends the page at a cursor to the list. Without a cursor, it replaces the list.
async function loadChannels(cursor = '') {
  const load = ++channelLoads;
  const name = $('channel-filter').value.trim();
  if (!cursor) {
    $('channel-list').replaceChildren();
    $('more-channels').hidden = true;
  }
  setDialogError($('channels'));
  $('channels-status').textContent = t('Searching…');
  try {
    const page = await request('GET', 'channels?' + new URLSearchParams({ name, cursor }));
    if (load !== channelLoads) return;
    // The server scans a limited number of channels per page, so an empty page may not be the last.
    if (page.items.length === 0 && page.next) return loadChannels(page.next);
    $('channel-list').append(...page.items.map(makeChannelRow));
    $('channels-status').textContent = $('channel-list').firstChild ? '' : t('No channels found.');
    $('more-channels').hidden = !page.next;
    $('more-channels').onclick = () => loadChannels(page.next);
  } catch (error) {
    if (load !== channelLoads) return;
    $('channels-status').textContent = '';
    setDialogError($('channels'), error);
  }
}

function makeChannelRow(channel) {
  const name = channel.name?.trim() || t('Unnamed channel');
  return make(
    'li',
    {},
    makeAvatar('#', { square: true }),
    make(
      'span',
      {},
      make('span', { className: 'room-name', textContent: name }),
      make('small', { textContent: formatMemberCount(channel.member_count) }),
    ),
    make('button', {
      textContent: t(channel.joined ? 'Open' : 'Join'),
      ariaLabel: t(channel.joined ? 'Open {0}' : 'Join {0}', name),
      onclick: () => runInDialog($('channels'), () => enterChannel(channel)),
    }),
  );
}

// enterChannel joins a channel if the user is not a member yet, and opens it.
async function enterChannel({ id, joined }) {
  if (!joined) await joinRoom(id);
  if (!$('channels').open) return; // the user may be typing in another room by now
  $('channels').close();
  goToRoom(id);
}

$('browse-channels').onclick = () => {
  $('channel-filter').value = '';
  loadChannels();
  $('channels').showModal();
};
$('channel-filter').oninput = () => {
  clearTimeout(channelTimer);
  channelTimer = setTimeout(loadChannels, searchDelayMs);
};

// Searches the messages of all rooms.
'use strict';

const searchDelayMs = 250; // after the last keystroke
const resultsPerLoad = 30;

let search; // { words, messages, cursor, loading, error }, or undefined if the box is empty
let searchTimer = 0;

function startSearch() {
  clearTimeout(searchTimer);
  const words = $('words').value.trim();
  search = words ? { words, messages: [] } : undefined;
  if (search) loadResults(search);
  render();
}

// loadResults adds at least resultsPerLoad results to a search, if there are that many. This can
// take several requests, because each request scans only a part of the history. It stops when
// another search starts.
async function loadResults(running) {
  const wanted = running.messages.length + resultsPerLoad;
  running.loading = true;
  running.error = undefined;
  try {
    do {
      render();
      const query = { q: running.words, cursor: running.cursor };
      const page = await request('GET', withQuery('messages', query));
      running.messages.push(...page.items);
      running.cursor = page.next;
    } while (running === search && running.cursor && running.messages.length < wanted);
  } catch (error) {
    running.error = error;
  }
  running.loading = false;
  render();
}

function renderSearchResults() {
  $('lists').hidden = Boolean(search);
  $('found').hidden = !search;
  if (!search) return;
  setText($('found-count'), searchStatus());
  $('more-found').hidden = !search.cursor || search.loading;
  updateChildren($('found').querySelector('ul'), search.messages.map(resultItem));
}

function searchStatus() {
  const count = search.messages.length;
  if (search.error) return describeError(search.error);
  if (search.loading) return t('Searching…');
  if (count === 0) return t('No messages found.');
  return t(count === 1 ? '{0} message' : '{0} messages', search.cursor ? count + '+' : count);
}

function resultItem(message) {
  const room = rooms.get(message.room);
  const sender = message.type ? t('Notice') : nameOf(message.from);
  const showsSender = room && message.from !== partnerOf(room);
  const view = {
    ...(room ? roomSummary(room) : { title: sender, avatar: sender, isDirect: true }),
    href: hashOf(message.room, message.id),
    at: message.at,
    time: formatRecent(message.at),
    preview: showsSender ? summaryWithSender(message) : summaryOf(message),
  };
  return { key: message.id, view, build: makeRoomRow };
}

$('words').oninput = () => {
  clearTimeout(searchTimer);
  searchTimer = setTimeout(startSearch, $('words').value ? searchDelayMs : 0);
};
$('search').onsubmit = (event) => {
  event.preventDefault();
  startSearch();
};
$('more-found').onclick = () => loadResults(search);

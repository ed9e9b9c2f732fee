'use strict';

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

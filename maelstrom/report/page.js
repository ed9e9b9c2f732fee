'use strict';

// Searches what the nodes wrote.
const search = document.querySelector('#search');
const logs = [...document.querySelectorAll('details.log')].map((log) => {
  const text = log.querySelector('pre');
  return { log, text, lines: text.textContent.split('\n'), open: log.open };
});

function marked(line, word) {
  const small = line.toLowerCase();
  const parts = [];
  let from = 0;
  for (let at = small.indexOf(word); at !== -1; at = small.indexOf(word, from)) {
    const mark = document.createElement('mark');
    mark.textContent = line.slice(at, at + word.length);
    parts.push(line.slice(from, at), mark);
    from = at + word.length;
  }
  return [...parts, line.slice(from), '\n'];
}

search?.addEventListener('input', () => {
  const word = search.value.toLowerCase();
  let found = 0;
  for (const { log, text, lines, open } of logs) {
    const hits = lines.filter((line) => line.toLowerCase().includes(word));
    text.replaceChildren(
      ...(word ? hits.flatMap((line) => marked(line, word)) : [lines.join('\n')]),
    );
    log.hidden = hits.length === 0;
    log.open = word ? true : open;
    found += hits.length;
  }
  document.querySelector('#found').textContent = word
    ? `${found} ${found === 1 ? 'line' : 'lines'}`
    : '';
});

// A link to a time shows the diagram there.
for (const link of document.querySelectorAll('a[target=diagram]')) {
  link.addEventListener('click', () => document.querySelector('#messages').scrollIntoView());
}

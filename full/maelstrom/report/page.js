'use strict';

// The search box filters the lines of the node logs, and highlights the matches.
const search = document.querySelector('#search');
const logs = [...document.querySelectorAll('details.log')].map((log) => {
  const text = log.querySelector('pre');
  return { log, text, lines: text.textContent.split('\n'), open: log.open };
});

// highlightMatches returns the DOM children for a line, with each match in a mark element. word
// must be in lowercase.
function highlightMatches(line, word) {
  const lowercase = line.toLowerCase();
  const parts = [];
  let from = 0;
  for (let at = lowercase.indexOf(word); at !== -1; at = lowercase.indexOf(word, from)) {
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
    const matches = lines.filter((line) => line.toLowerCase().includes(word));
    text.replaceChildren(
      ...(word ? matches.flatMap((line) => highlightMatches(line, word)) : [lines.join('\n')]),
    );
    log.hidden = matches.length === 0;
    log.open = word ? true : open;
    found += matches.length;
  }
  document.querySelector('#found').textContent = word
    ? `${found} ${found === 1 ? 'line' : 'lines'}`
    : '';
});

// These links navigate inside the diagram's frame, so also scroll the frame into view.
for (const link of document.querySelectorAll('a[target=diagram]')) {
  link.addEventListener('click', () => document.querySelector('#messages').scrollIntoView());
}

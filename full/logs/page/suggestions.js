// Completes the names and values of fields while the user types a query.
'use strict';

const maxSuggestions = 10;

// Maps a field's path to a promise of its most frequent values. Every search clears this cache.
const suggestedValues = new Map();
let activeSuggestion = -1; // the index of the highlighted suggestion, or -1
let suggestionGeneration = 0; // increases with every input, so that late responses are ignored

// termAtCursor returns the term that ends at the cursor, as { start, path, text }. The property
// "start" is the term's offset. If the term has a colon, "path" is the field before the colon, and
// "text" is the partial value after it. Otherwise "path" is undefined, and "text" is the entire
// term.
function termAtCursor() {
  const beforeCursor = $('query').value.slice(0, $('query').selectionStart);
  // A term ends at a space or a parenthesis, except within quotes. A leading minus negates it.
  const term = /(?:"(?:[^"\\]|\\.)*"|[^\s()"])*$/.exec(beforeCursor)[0].replace(/^-/, '');
  const [, path, value] = /^((?:"(?:[^"\\]|\\.)*"|[^":])+):(.*)$/.exec(term) ?? [];
  return {
    start: beforeCursor.length - term.length,
    path: path?.replace(/^"(.*)"$/, '$1'),
    text: value ?? term,
  };
}

// fieldSuggestions returns a suggestion for each known field. A suggestion has a text and a note,
// which are displayed, and the term that is inserted if the user accepts it.
function fieldSuggestions() {
  return fields.map(({ path, kinds }) => ({
    text: path,
    note: kinds.join(', '),
    term: quoteField(path) + ':',
  }));
}

async function valueSuggestions(path) {
  if (!suggestedValues.has(path)) {
    const range = chart ? { from: toISO(chart.from), to: toISO(chart.to) } : {};
    const loading = fetchTopValues(path, range, searchRequests.signal).catch(() => []);
    suggestedValues.set(path, loading);
  }
  const topValues = await suggestedValues.get(path);
  return topValues.map(({ value, count }) => ({
    text: displayText(value),
    note: formatLineCount(count),
    term: fieldTerm(path, value),
  }));
}

// updateSuggestions shows the fields or values that contain the typed text, with prefix matches
// first.
async function updateSuggestions() {
  suggestionGeneration++;
  const generation = suggestionGeneration;
  const { path, text } = termAtCursor();
  const typed = text.replace(/^="?/, '').toLowerCase();

  let candidates = [];
  if (path === undefined && typed) candidates = fieldSuggestions();
  else if (isKnownField(path)) candidates = await valueSuggestions(path);
  if (generation !== suggestionGeneration) return;

  const hasPrefix = (suggestion) => suggestion.text.toLowerCase().startsWith(typed);
  const currentTerm = path === undefined ? text : `${path}:${text}`;
  const suggestions = candidates
    .filter((suggestion) => suggestion.text.toLowerCase().includes(typed))
    .sort((a, b) => hasPrefix(b) - hasPrefix(a))
    .slice(0, maxSuggestions)
    .filter(({ term }) => term !== currentTerm);
  showSuggestions(suggestions);
}

function showSuggestions(suggestions) {
  activeSuggestion = -1;
  $('suggestions').replaceChildren(...suggestions.map(suggestionNode));
  $('suggestions').hidden = suggestions.length === 0;
  $('query').ariaExpanded = String(suggestions.length > 0);
  $('query').removeAttribute('aria-activedescendant');
}

function suggestionNode({ text, note, term }, index) {
  const option = make(
    'li',
    { id: 'suggestion-' + index, role: 'option', ariaSelected: 'false' },
    make('span', {}, text),
    make('small', {}, note),
  );
  option.dataset.term = term;
  option.onpointerdown = (event) => {
    event.preventDefault(); // the query field keeps the focus
    acceptSuggestion(term);
  };
  return option;
}

function hideSuggestions() {
  suggestionGeneration++;
  showSuggestions([]);
}

// moveActiveSuggestion highlights the next (1) or previous (-1) suggestion, and wraps around.
function moveActiveSuggestion(step) {
  const options = [...$('suggestions').children];
  if (activeSuggestion < 0 && step < 0) activeSuggestion = options.length - 1;
  else activeSuggestion = (activeSuggestion + step + options.length) % options.length;
  options.forEach((option, i) => {
    option.ariaSelected = String(i === activeSuggestion);
  });
  options[activeSuggestion].scrollIntoView({ block: 'nearest' });
  $('query').setAttribute('aria-activedescendant', options[activeSuggestion].id);
}

// acceptSuggestion replaces the term at the cursor. If the suggestion was a field's name, it then
// suggests values for that field.
function acceptSuggestion(term) {
  const { start, path } = termAtCursor();
  const isFieldName = path === undefined;
  $('query').setRangeText(isFieldName ? term : term + ' ', start, $('query').selectionStart, 'end');
  if (isFieldName) updateSuggestions();
  else hideSuggestions();
}

$('query').oninput = updateSuggestions;
$('query').onblur = hideSuggestions;
$('query').onkeydown = (event) => {
  const { key } = event;
  const isOpen = !$('suggestions').hidden;
  const step = { ArrowDown: 1, ArrowUp: -1 }[key];
  if (step && isOpen) {
    moveActiveSuggestion(step);
  } else if (key === 'ArrowDown') {
    updateSuggestions();
  } else if (key === 'Escape' && isOpen) {
    hideSuggestions();
  } else if ((key === 'Enter' || key === 'Tab') && activeSuggestion >= 0) {
    acceptSuggestion($('suggestions').children[activeSuggestion].dataset.term);
  } else {
    return;
  }
  event.preventDefault();
};

// The query field, which searches and suggests words while the user types.
//
// While an input method composes a Korean syllable, the field already contains the unfinished
// syllable, and the page searches for that text. During composition, the page must not change the
// field or handle keys, because letters would be lost or duplicated.
'use strict';

const typingDelayMs = 120; // from the last keystroke to the search
const composingKeyCode = 229; // reported for a key that an input method handles
const lastWordPattern = /[\p{L}\p{M}\p{N}]*$/u;

let typingTimer = 0;
let suggestionRequest = new AbortController();
let activeSuggestion = -1; // the index of the highlighted suggestion; out of range if there is none

// fetchCompletions returns the words that complete a prefix, or none if the request fails.
async function fetchCompletions(prefix, signal) {
  const path = 'suggest?' + new URLSearchParams({ q: prefix });
  const { items } = await getJSON(path, signal).catch(() => ({ items: [] }));
  return items.map(({ value }) => value).filter((word) => word !== prefix);
}

// updateSuggestions shows completions for the last word of the query.
async function updateSuggestions() {
  suggestionRequest.abort();
  suggestionRequest = new AbortController();
  const { signal } = suggestionRequest;
  const [lastWord] = lastWordPattern.exec($('query').value);
  const completions = lastWord ? await fetchCompletions(lastWord, signal) : [];
  if (signal.aborted) return;

  activeSuggestion = -1;
  // An empty list keeps its space while the user types, so that the results do not jump.
  $('suggestions').hidden = !$('query').value;
  $('suggestions').replaceChildren(...completions.map(suggestionNode));
  $('query').ariaExpanded = String(completions.length > 0);
  $('query').removeAttribute('aria-activedescendant');
}

function suggestionNode(word, index) {
  const option = make(
    'li',
    { id: 'suggestion-' + index, role: 'option', ariaSelected: 'false' },
    word,
  );
  option.onclick = () => acceptSuggestion(word);
  return option;
}

// acceptSuggestion replaces the last word of the query, and searches again.
function acceptSuggestion(word) {
  $('query').value = $('query').value.replace(lastWordPattern, () => word);
  $('query').focus();
  changeSearch({});
  updateSuggestions();
}

// moveActiveSuggestion highlights the next option if step is 1, or the previous one if it is -1.
// Between the last and the first option is one extra position, at which none is highlighted.
function moveActiveSuggestion(options, step) {
  const positions = options.length + 1;
  activeSuggestion = (activeSuggestion + step + positions) % positions;
  options.forEach((option, i) => {
    option.ariaSelected = String(i === activeSuggestion);
  });
  const activeOption = options[activeSuggestion];
  if (activeOption) {
    activeOption.scrollIntoView({ block: 'nearest', inline: 'nearest' });
    $('query').setAttribute('aria-activedescendant', activeOption.id);
  } else {
    $('query').removeAttribute('aria-activedescendant');
  }
}

$('query').oninput = () => {
  clearTimeout(typingTimer);
  typingTimer = setTimeout(() => {
    changeSearch({}, { isTyping: true });
    updateSuggestions();
  }, typingDelayMs);
};

$('query').onkeydown = (event) => {
  if (event.isComposing || event.keyCode === composingKeyCode) return;
  const options = [...$('suggestions').children];
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (step && options.length > 0) {
    event.preventDefault();
    moveActiveSuggestion(options, step);
  } else if (event.key === 'Enter' && options[activeSuggestion]) {
    event.preventDefault();
    options[activeSuggestion].click();
  }
};

$('search-form').onsubmit = (event) => {
  event.preventDefault();
  changeSearch({});
};

// The search form, which suggests regions by name and sets the date of the map.
'use strict';

const typingDelayMs = 120; // from the last keystroke to the search
const maxSuggestionsPerLayer = 6;
const maxSuggestions = 12;

let typingTimer = 0;
let suggestionRequests = new AbortController();

function hideSuggestions() {
  $('suggestions').hidden = true;
}

// showSuggestions searches all layers for the typed name, and lists the coarsest regions first.
async function showSuggestions() {
  suggestionRequests.abort();
  suggestionRequests = new AbortController();
  const { signal } = suggestionRequests;
  const q = $('query').value.trim();
  if (!dataset || !q) return hideSuggestions();

  const searchLayer = ({ name }) =>
    getJSON('regions', { q, layer: name, at: route.at, limit: maxSuggestionsPerLayer }, signal);
  const pages = await Promise.all(dataset.layers.map(searchLayer));
  const regions = pages
    .reverse()
    .flatMap(({ items }) => items)
    .slice(0, maxSuggestions);
  $('suggestions').replaceChildren(
    regions.length ? '' : hint(t('noPlaces')),
    rowList(regions, (region) => ({
      text: region.name || region.id,
      note: region.parent?.name || translateTerm(region.layer),
      region,
      onSelect: () => selectRegion(region),
    })),
  );
  $('suggestions').hidden = false;
}

$('query').oninput = () => {
  clearTimeout(typingTimer);
  typingTimer = setTimeout(() => showingErrors(showSuggestions), typingDelayMs);
};

// Enter selects the first suggestion.
$('search-form').onsubmit = (event) => {
  event.preventDefault();
  clearTimeout(typingTimer);
  showingErrors(async () => {
    await showSuggestions();
    $('suggestions').querySelector('button')?.click();
  });
};

$('search-form').addEventListener('focusout', (event) => {
  if (!$('search-form').contains(event.relatedTarget)) hideSuggestions();
});

$('suggestions').onmousedown = (event) => event.preventDefault(); // the field keeps the focus
$('suggestions').onclick = () => {
  clearTimeout(typingTimer); // a pending search would open the list again
  suggestionRequests.abort();
  hideSuggestions();
};

$('day').onchange = () => navigate({ at: $('day').value === today() ? '' : $('day').value });

// Starts the page, and switches between its tabs. The scripts in this directory share one global
// scope. To follow the code, start at the function search in search.js.
'use strict';

function showTab() {
  const isShardsTab = location.hash === '#shards';
  $('listings-tab').hidden = isShardsTab;
  $('shards-tab').hidden = !isShardsTab;
  $('to-search').ariaCurrent = isShardsTab ? null : 'page';
  $('to-shards').ariaCurrent = isShardsTab ? 'page' : null;
  if (isShardsTab) showingErrors(showShards);
}

addEventListener('hashchange', showTab);
addEventListener('popstate', () => {
  readCriteria();
  search();
});

// The / key focuses the query field.
addEventListener('keydown', (event) => {
  const hasModifier = event.ctrlKey || event.metaKey || event.altKey;
  if (event.key !== '/' || hasModifier || event.target.closest('input, select')) return;
  event.preventDefault();
  $('query').focus();
});

// On a narrow screen, the filters are above the results, so they start collapsed.
const wideScreen = matchMedia('(min-width: 761px)');
function adaptFilters() {
  $('filters').open = wideScreen.matches;
}
wideScreen.onchange = adaptFilters;

async function startPage() {
  fillMarkup(t);
  adaptFilters();
  showWeights();
  readCriteria();
  // This request must come first, because it redirects to the login if necessary.
  const caller = await getJSON('whoami');
  $('demo').hidden = !caller.demo;
  await loadRegions();
  showTab();
  search();
}

showingErrors(startPage);

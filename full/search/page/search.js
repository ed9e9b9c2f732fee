// Runs a search, and shows its results page by page.
'use strict';

const pageOptions = { limit: 20, highlight: true };

let searchRequests = new AbortController(); // aborted when a new search starts
let nextCursor = ''; // empty after the last page

async function search() {
  searchRequests.abort();
  searchRequests = new AbortController();
  const { signal } = searchRequests;
  showForm();
  $('results-area').ariaBusy = 'true';
  try {
    // A price filter cannot be converted to minor units until the currency is known.
    if (criteria.price && !currency) setCurrency(await getJSON('search?limit=1', signal));

    // With a category filter, the facets have only the selected categories. A second search without
    // that filter counts the others, so that the user can add them.
    const allCategoriesPath = searchPath({ ...criteria, category: [] }, { limit: 1 });
    const [page, allCategories] = await Promise.all([
      getJSON(searchPath(criteria, pageOptions), signal),
      criteria.category.length ? getJSON(allCategoriesPath, signal) : null,
    ]);
    setCurrency(page);
    $('error').textContent = '';
    $('query').ariaInvalid = 'false';
    $('results').replaceChildren();
    showFilters((allCategories ?? page).facets?.category ?? []);
    appendPage(page);
    showNoResults(page);
  } catch (error) {
    if (signal.aborted) return;
    $('error').textContent = error.message;
    $('query').ariaInvalid = String(error.message.startsWith('q:'));
  }
  if (!signal.aborted) $('results-area').ariaBusy = 'false';
}

// appendPage adds a page of results to the list, and updates the total and the notices.
function appendPage(page) {
  nextCursor = page.next ?? '';
  $('results').append(...page.items.map(listingNode));
  $('total').textContent = page.total === undefined ? '' : formatListingCount(page.total);

  const notices = [];
  if (page.places) notices.push(t('resultsIn', page.places.join(' ')));
  if (page.corrected) notices.push(t('similar'));
  $('corrected').textContent = notices.join(' ');
  $('partial').textContent = page.coverage.complete ? '' : describeCoverage(page.coverage);
  $('end').replaceChildren(nextCursor ? button(t('loadMore'), loadMore) : '');
}

function describeCoverage({ answered, shards_total: total, doc_share: searchedShare }) {
  const missing = numberFormat.format(total - answered);
  return t('partial', missing, numberFormat.format(total), percentFormat.format(searchedShare));
}

// loadMore appends the next page, and moves the focus to its first listing.
async function loadMore(event) {
  const { signal } = searchRequests;
  const previousLast = $('results').lastElementChild;
  event.target.disabled = true;
  try {
    const path = searchPath(criteria, { ...pageOptions, cursor: nextCursor });
    appendPage(await getJSON(path, signal));
    previousLast.nextElementSibling?.querySelector('summary').focus({ preventScroll: true });
  } catch (error) {
    if (signal.aborted) return;
    $('end').replaceChildren(make('p', {}, error.message), button(t('retry'), loadMore));
  }
}

// showNoResults offers ways to broaden a search that has no results. If even a search without any
// criteria has none, it says that the index is empty instead.
function showNoResults({ items, coverage }) {
  const hasFilters = criteria.category.length > 0 || Boolean(criteria.price);
  const hasNoResults = items.length === 0 && coverage.complete;
  const isIndexEmpty = hasNoResults && !criteria.q && !criteria.place && !hasFilters;
  $('empty').hidden = !isIndexEmpty;
  $('results-area').hidden = isIndexEmpty;
  if (!hasNoResults || isIndexEmpty) return;

  const clearFilters = () => changeSearch({ category: [], price: '' });
  const clearPlace = () => changeSearch({ place: '', km: '' });
  $('end').replaceChildren(
    make('p', {}, t('noResults')),
    hasFilters ? button(t('clearFilters'), clearFilters) : '',
    criteria.place ? button(t('searchEverywhere'), clearPlace) : '',
  );
}

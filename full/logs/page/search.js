// Runs the search that the URL describes, and loads more results as the user scrolls down.
'use strict';

const linesPerPage = 100;
const prefetchDistancePx = 800; // load older lines when the list's end is this close to the window

// The search parameters in the URL. "from" and "to" are times in the API's formats, or '' for no
// bound.
let criteria = { q: '', from: '-1h', to: '' };
let searchRequests = new AbortController(); // aborted when a new search starts

// The parameters of the current search. Its times are absolute, so all pages use the same range.
let firstPageQuery = {};
let nextPageQuery = null; // null after the last page
let isLoadingOlder = false;
const shownIDs = new Set(); // the IDs of the lines in the list

// changeSearch changes some of the criteria, adds a history entry and searches again.
function changeSearch(changes) {
  Object.assign(criteria, changes);
  const { q, from, to } = criteria;
  const url = '?' + new URLSearchParams({ ...(q && { q }), from, ...(to && { to }) });
  if (url !== location.search) history.pushState(null, '', url);
  search();
}

// readCriteria reads the search criteria from the URL. If the URL lacks the parameter "from", a
// search with a query covers all time, and a search without a query covers the last hour.
function readCriteria() {
  const parameters = new URLSearchParams(location.search);
  const q = parameters.get('q') ?? '';
  const from = parameters.get('from') ?? (q ? '' : '-1h');
  criteria = { q, from, to: parameters.get('to') ?? '' };
}

// absoluteBound converts the start or end of a time range to an ISO time. If the page cannot parse
// the text, it returns the text unchanged, for the server to interpret.
function absoluteBound(text) {
  const time = parseTime(text);
  return time === null ? text : toISO(time);
}

async function search() {
  searchRequests.abort();
  searchRequests = new AbortController();
  const { signal } = searchRequests;

  $('query').value = criteria.q;
  siteHeader.setTitle(criteria.q ? `${criteria.q} · 동네 logs` : '동네 logs');
  showRange();
  hideSuggestions();
  suggestedValues.clear();
  highlightPattern = buildHighlightPattern(criteria.q);
  $('results').setAttribute('aria-busy', 'true');
  try {
    setLive(isLive && !criteria.to);
    if (isLive) await openStream(''); // before the search, so that no line is missed in between
    firstPageQuery = {
      q: criteria.q,
      from: absoluteBound(criteria.from),
      to: absoluteBound(criteria.to),
      limit: linesPerPage,
    };
    const [page] = await Promise.all([fetchLines(firstPageQuery, signal), loadChart(signal)]);
    showError('');
    shownIDs.clear();
    $('rows').replaceChildren();
    appendPage(page, firstPageQuery);
    loadOlderLines();
    if (page.items.length === 0 && page.nothing) showNoResults(page.nothing);
    showFields(signal).catch(() => {}); // the results are usable without the field list
  } catch (error) {
    if (signal.aborted) return;
    setLive(false); // otherwise the stream would keep retrying the failed query
    showError(error.message);
  }
  if (!signal.aborted) $('results').removeAttribute('aria-busy');
}

// showError displays an error message. For a syntax error, it also selects the character at fault.
function showError(message) {
  const [, column, syntaxError] = /^q: column (\d+): (.*)$/s.exec(message) ?? [];
  $('error').textContent = syntaxError
    ? syntaxError[0].toUpperCase() + syntaxError.slice(1)
    : message;
  $('query').ariaInvalid = String(Boolean(syntaxError));
  if (!syntaxError) return;
  // The server counts code points, but a selection counts UTF-16 code units.
  const offset = [...criteria.q].slice(0, column - 1).join('').length;
  $('query').focus();
  $('query').setSelectionRange(offset, offset + 1);
}

// appendPage adds a page of results to the list. Its second argument has the parameters of the
// request that returned the page.
function appendPage(page, query) {
  nextPageQuery = page.next ? { ...query, cursor: page.next } : null;
  const newItems = page.items.filter((item) => !shownIDs.has(item.id));
  for (const item of newItems) shownIDs.add(item.id);
  $('rows').append(...newItems.map(rowNode));
  showCoverage(page.coverage);

  let footer = '';
  if (nextPageQuery) footer = t('scrollForOlder');
  else if (shownIDs.size > 0)
    footer = t(page.coverage.complete ? 'noMoreResults' : 'noMoreReadable');
  $('end').replaceChildren(footer);
}

// showCoverage warns that results are missing if files were unreadable or the search timed out.
function showCoverage({ failed, complete }) {
  if (failed.length === 0) {
    $('partial').replaceChildren(complete ? '' : t('timedOut'));
    return;
  }
  const files = failed.map(({ split, reason }) => make('li', {}, `${split}: ${reason}`));
  $('partial').replaceChildren(t('unreadable'), make('ul', {}, files));
}

// loadOlderLines fetches pages until the end of the list is well below the window.
async function loadOlderLines() {
  if (isLoadingOlder) return;
  isLoadingOlder = true;
  const { signal } = searchRequests;
  const isEndNear = () => $('end').getBoundingClientRect().top < innerHeight + prefetchDistancePx;
  try {
    while (nextPageQuery && isEndNear()) {
      const query = nextPageQuery;
      appendPage(await fetchLines(query, signal), query);
    }
  } catch (error) {
    if (!signal.aborted) {
      $('end').replaceChildren(make('p', {}, error.message), button(t('retry'), loadOlderLines));
    }
  }
  isLoadingOlder = false;
}

// showNoResults explains an empty result. The server sends its interpretation of the query, and the
// most similar search that has results. That search has either another time range or another query.
function showNoResults({ read: interpretation, nearest }) {
  if (!criteria.q && !nearest) {
    const command = `curl '${new URL('ingest', location)}' -d '{"level":"info","msg":"hello"}'`;
    $('end').replaceChildren(make('p', {}, t('noLines')), make('code', {}, command));
    return;
  }
  $('end').replaceChildren(criteria.q && make('p', {}, t('noResults', interpretation)));
  if (!nearest) return;
  if (nearest.q === criteria.q) {
    const time = Date.parse(nearest.time);
    const goToTime = () =>
      changeSearch({ from: toISO(time - 30 * minute), to: toISO(time + minute) });
    $('end').append(
      make('p', {}, t('newestMatch', formatTime(time, second))),
      button(t('goToTime'), goToTime),
    );
  } else {
    const useQuery = () => changeSearch({ q: nearest.q });
    $('end').append(make('p', {}, t('similarQuery')), button(nearest.q, useQuery, 'code'));
  }
}

$('search-form').onsubmit = (event) => {
  event.preventDefault();
  changeSearch({ q: $('query').value.trim() });
};

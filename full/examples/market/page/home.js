// The home screen and the search box: #?q=bike&category=sports&sort=cheapest.
'use strict';

const SEARCH_RADIUS_KM = 5;
const TYPING_PAUSE_MS = 300;

const categories = 'digital furniture home clothes kids sports books plants other'.split(' ');

// categoryName returns the text for a category. API clients may use categories of their own.
const categoryName = (category) =>
  t(`category-${categories.includes(category) ? category : 'other'}`);

// searchHash returns the address of the current search with some parameters changed.
function searchHash(changes) {
  const { name, query } = currentRoute();
  const { q, category, sort } = name === '' ? query : {};
  return withQuery('#', { q, category, sort, ...changes });
}

async function homeScreen({ query, signal }) {
  addEventListener('placechange', () => navigate(searchHash({})), { signal });
  const { q = '' } = query;
  const category = categories.includes(query.category) ? query.category : '';
  const sorts = [q && 'relevance', 'newest', 'cheapest', 'dearest', place && 'nearest'];
  const offered = sorts.filter(Boolean);
  const sort = offered.includes(query.sort) ? query.sort : offered[0];
  const near = place && { lon: place.lon, lat: place.lat, km: SEARCH_RADIUS_KM };
  const emptyText = t(q || category ? 'noMatches' : 'noListings');
  const cards = await listingCards({ q, category, sort, ...near }, emptyText);
  const where = place ? 'Near' : 'Everywhere';
  const title = t((q ? 'results' : 'listings') + where, placeName(place?.name), q);
  return [
    categoryButtons(category),
    make('div', { className: 'title-row' }, heading(title), sortDropdown(offered, sort)),
    ...cards,
  ];
}

// categoryButtons returns a row that scrolls sideways, with the chosen category in view.
function categoryButtons(chosen) {
  const choices = ['', ...categories].map((category) => {
    const text = category ? categoryName(category) : t('all');
    const choice = button(text, () => navigate(searchHash({ category })));
    choice.ariaPressed = String(category === chosen);
    choice.dataset.key = `category-${category}`;
    return choice;
  });
  const row = make('div', { className: 'chips', role: 'group', ariaLabel: t('category') }, choices);
  const center = new ResizeObserver(() => {
    const { offsetLeft, offsetWidth } = row.querySelector('[aria-pressed=true]');
    row.scrollLeft = offsetLeft - (row.clientWidth - offsetWidth) / 2;
    center.disconnect();
  });
  center.observe(row); // wait for a size, which the row gets when the router shows it
  return row;
}

function sortDropdown(sorts, chosen) {
  const onchange = (event) => navigate(searchHash({ sort: event.target.value }));
  const options = sorts.map((sort) => [sort, t(sort)]);
  return dropdown({ ariaLabel: t('sort'), 'data-key': 'sort', onchange }, options, chosen);
}

// setUpSearch makes the search box search while the user types. The searches for a growing query
// share one history entry, so the back button does not undo single letters.
function setUpSearch() {
  const input = $('search').elements.q;
  const searched = () => (currentRoute().name === '' && currentRoute().query.q) || '';
  let timer;
  const search = () => navigate(searchHash({ q: input.value.trim() }), { replace: !!searched() });
  input.oninput = () => {
    clearTimeout(timer);
    timer = setTimeout(search, TYPING_PAUSE_MS);
  };
  $('search').onsubmit = (event) => {
    event.preventDefault();
    clearTimeout(timer);
    search();
  };
  const showQuery = () => {
    clearTimeout(timer); // the user has opened something else since they typed
    input.value = searched();
  };
  addEventListener('hashchange', showQuery);
  showQuery();
}

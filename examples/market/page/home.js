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
  const showWelcome = !q && !localStorage.getItem('greeted');

  const [cards] = await Promise.all([
    listingCards({ q, category, sort, ...near }, t(q || category ? 'noMatches' : 'noListings')),
    showWelcome && loadPeople([viewer.user]),
  ]);
  const where = place ? 'Near' : 'Everywhere';
  const title = t((q ? 'results' : 'listings') + where, place?.name, q);
  return [
    showWelcome && welcome(),
    categoryButtons(category),
    make('div', { className: 'title-row' }, heading(title), sortDropdown(offered, sort)),
    ...cards,
  ];
}

function categoryButtons(chosen) {
  const choices = ['', ...categories].map((category) => {
    const text = category ? categoryName(category) : t('all');
    const choice = button(text, () => navigate(searchHash({ category })));
    choice.ariaPressed = String(category === chosen);
    choice.dataset.key = `category-${category}`;
    return choice;
  });
  return make('div', { className: 'chips', role: 'group', ariaLabel: t('category') }, choices);
}

function sortDropdown(sorts, chosen) {
  const onchange = (event) => navigate(searchHash({ sort: event.target.value }));
  const options = sorts.map((sort) => [sort, t(sort)]);
  return dropdown({ ariaLabel: t('sort'), 'data-key': 'sort', onchange }, options, chosen);
}

function welcome() {
  const steps = ['stepSearch', 'stepBuy', 'stepSell'].map((key) => make('li', {}, t(key)));
  const dismiss = () => {
    localStorage.setItem('greeted', 'yes');
    $('hint').remove();
    moveFocus();
  };
  return make(
    'section',
    { id: 'hint' },
    make('h2', {}, t('welcome', displayName(viewer.user))),
    make('ol', {}, steps),
    button(t('gotIt'), dismiss),
  );
}

// setUpSearch searches while the user types. One search is one history entry, however many
// letters it has.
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

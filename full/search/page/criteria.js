// Keeps the search criteria in the URL, and converts them to the parameters of GET /search.
'use strict';

// The parameters of the URL. A missing parameter is '', or [] for category.
//
//   q         the query
//   place     the ID of a region
//   km        the radius around that region, or '' to search only inside it
//   category  a list of categories
//   price     a range in major units, such as 10..50
//   sort      the order, or '' for the best match
let criteria = {};

function readCriteria() {
  const parameters = new URLSearchParams(location.search);
  criteria = {};
  for (const name of ['q', 'place', 'km', 'price', 'sort'])
    criteria[name] = parameters.get(name) ?? '';
  criteria.category = parameters.getAll('category');
  $('query').value = criteria.q;
}

// changeSearch takes the query from its field, applies changes to the criteria, and searches again.
// It adds a history entry, unless the user is still typing.
function changeSearch(changes, { isTyping = false } = {}) {
  clearTimeout(typingTimer);
  Object.assign(criteria, { q: $('query').value.trim() }, changes);
  const pairs = Object.entries(criteria)
    .flatMap(([name, values]) => [values].flat().map((value) => [name, value]))
    .filter(([, value]) => value);
  const query = pairs.length ? '?' + new URLSearchParams(pairs) : '';
  const url = location.pathname + query + location.hash;
  if (isTyping) history.replaceState(null, '', url);
  else if (query !== location.search) history.pushState(null, '', url);
  search();
}

const quote = (text) => '"' + text.replace(/[\\"]/g, '\\$&') + '"';

// searchPath returns the path and query of the request for some criteria. The argument extra
// has further parameters, such as the limit.
function searchPath({ q, place, km, category, price, sort }, extra) {
  const parameters = new URLSearchParams({ facet: 'category', count: true });
  if (q) parameters.set('q', q);

  const region = regions.get(place);
  const hasRadius = Boolean(km && region);
  if (hasRadius) {
    parameters.set('lon', region.lon);
    parameters.set('lat', region.lat);
    parameters.set('km', km);
  } else if (place) {
    parameters.set('region', place);
  }

  const filters = [];
  if (category.length > 0) filters.push('category:' + category.map(quote).join());
  if (price) filters.push('price:' + toMinorUnits(price));
  if (filters.length > 0) parameters.set('filter', filters.join(' '));

  // Sorting by distance needs a center, and sorting by best match needs a query.
  let order = sort === 'nearest' && !hasRadius ? '' : sort;
  if (!order && !q) order = 'newest';
  if (order) parameters.set('sort', order);

  for (const [name, value] of Object.entries(extra)) parameters.set(name, value);
  return 'search?' + parameters;
}

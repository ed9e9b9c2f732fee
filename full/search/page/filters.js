// The controls that narrow and sort a search: place, distance, order, category and price.
'use strict';

const defaultRadiusKm = '6';

let regions = new Map(); // by ID

// regionLabel returns a region's name followed by its parent, because names are not unique.
const regionLabel = ({ id, name, parent }) => [name || id, parent].filter(Boolean).join(', ');

async function loadRegions() {
  const { items } = await getJSON('regions');
  regions = new Map(items.map((region) => [region.id, region]));
  const options = [...regions.values()].map((region) =>
    make('option', { value: regionLabel(region) }),
  );
  $('places').replaceChildren(...options);
}

// findRegion returns the region whose label or ID is the text, or else the first one whose label
// contains it. It returns undefined if there is none.
function findRegion(text) {
  const candidates = [...regions.values()];
  const exactMatch = candidates.find(
    (region) => regionLabel(region) === text || region.id === text,
  );
  return exactMatch ?? candidates.find((region) => regionLabel(region).includes(text));
}

// applyPlace searches around the region in the place field, or everywhere if the field is empty.
function applyPlace() {
  const text = $('place').value.trim();
  if (!text) {
    if (criteria.place) changeSearch({ place: '', km: '' });
    return;
  }
  const region = findRegion(text);
  if (!region) {
    $('error').textContent = t('noPlace', text);
  } else if (region.id !== criteria.place) {
    changeSearch({ place: region.id, km: criteria.km || defaultRadiusKm });
  }
}

$('place').onchange = applyPlace;
$('place').oninput = () => {
  const text = $('place').value;
  const wasPickedFromList = [...regions.values()].some((region) => regionLabel(region) === text);
  if (wasPickedFromList) applyPlace();
};
$('km').onchange = () => changeSearch({ km: $('km').value });
$('sort').onchange = () => changeSearch({ sort: $('sort').value });

// showForm updates the controls from the criteria. It does not change the query field, because the
// user might be composing a syllable there.
function showForm() {
  const region = regions.get(criteria.place);
  const placeText = region ? regionLabel(region) : criteria.place;
  if ($('place').value !== placeText) $('place').value = placeText;
  $('km').value = criteria.km;
  $('km').hidden = !region;
  $('sort').querySelector('[value=nearest]').disabled = !region || !criteria.km;
  $('sort').value = criteria.sort;
  siteHeader.setTitle(criteria.q ? `${criteria.q} · 동네 search` : '동네 search');
}

// showFilters lists the categories and price ranges. The array facets has one { value, count }
// for each category with results. Selected categories without results are listed too, so that they
// can be deselected.
function showFilters(facets) {
  const activeCount = criteria.category.length + (criteria.price ? 1 : 0);
  $('filters').querySelector('summary').textContent = `${t('filters')} ${activeCount || ''}`;

  const withoutResults = criteria.category
    .filter((category) => !facets.some(({ value }) => value === category))
    .map((value) => ({ value, count: 0 }));
  const categories = [...facets, ...withoutResults].filter(({ value }) => value);
  $('categories').replaceChildren(...categories.map(categoryNode));
  $('prices').replaceChildren(...priceRanges().map(priceRangeNode));
}

function categoryNode({ value, count }) {
  const selected = criteria.category;
  const isSelected = selected.includes(value);
  const toggled = isSelected ? selected.filter((other) => other !== value) : [...selected, value];
  return filterNode(value, isSelected, () => changeSearch({ category: toggled }), count);
}

function priceRangeNode([range, label]) {
  const toggle = () => changeSearch({ price: criteria.price === range ? '' : range });
  return filterNode(label, criteria.price === range, toggle);
}

// filterNode returns a list item with a toggle button. The count is optional.
function filterNode(text, isSelected, onclick, count) {
  const toggleButton = make(
    'button',
    { type: 'button', ariaPressed: String(isSelected), onclick },
    make('span', {}, text),
    count !== undefined && make('small', {}, numberFormat.format(count)),
  );
  return make('li', {}, toggleButton);
}

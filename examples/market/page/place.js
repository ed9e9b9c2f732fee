// The user's neighborhood, and the dialog in which they choose it.
'use strict';

const pinShape =
  'M12 21s7-6.5 7-12a7 7 0 0 0-14 0c0 5.5 7 12 7 12zM12 11a2 2 0 1 0 0-4 2 2 0 0 0 0 4z';

const MAX_SUGGESTIONS = 6;

// place is { name, lon, lat }, or null for all neighborhoods.
let place = null;

const placeOf = ({ region, lon, lat }) => ({ name: region, lon, lat });

// placeName returns a neighborhood's name in Hangul on the Korean page, and in Latin letters
// otherwise.
const placeName = (name = '') => (ko ? name : romanize(name));

// loadPlace sets the user's neighborhood to the one that was chosen in this browser, or else to the
// neighborhood of the user's latest listing.
async function loadPlace() {
  const stored = localStorage.getItem('place');
  if (stored) {
    place = JSON.parse(stored);
  } else {
    const { items } = await api('GET', 'listings?mine&limit=1').catch(() => ({ items: [] }));
    place = items[0]?.region ? placeOf(items[0]) : null;
  }
  showPlace();
}

function showPlace() {
  const name = place ? placeName(place.name) : t('everywhere');
  $('place').replaceChildren(lineIcon(pinShape), make('span', {}, name));
}

function choosePlace(chosen) {
  place = chosen;
  localStorage.setItem('place', JSON.stringify(place));
  showPlace();
  $('where').close();
  dispatchEvent(new Event('placechange'));
}

const listPlaces = (parameters) =>
  api('GET', withQuery('/geo/regions', { layer: 'neighbourhood', ...parameters }));

let allPlaces; // loaded by the first search that needs them

async function loadAllPlaces() {
  const places = [];
  let page;
  do {
    page = await listPlaces({ limit: 1000, cursor: page?.next });
    places.push(...page.items);
  } while (page.next);
  return places;
}

// findPlaces returns the neighborhoods that match a query. The geo service has only their Korean
// names. If it finds nothing for a query in Latin letters, the page romanizes all names and
// searches them itself.
async function findPlaces(q) {
  const { items } = await listPlaces({ limit: MAX_SUGGESTIONS, q });
  if (items.length > 0 || !/^[a-z][a-z\d\s-]*$/i.test(q)) return items;
  allPlaces ??= await loadAllPlaces();
  const fold = (text) => text.toLowerCase().replace(/[\s-]/g, '');
  const matches = allPlaces.filter(({ name }) => fold(romanize(name)).startsWith(fold(q)));
  return matches.slice(0, MAX_SUGGESTIONS);
}

async function suggestPlaces() {
  const q = $('where-name').value.trim();
  const choice = ({ name, lon, lat }) =>
    button(placeName(name), () => choosePlace({ name, lon, lat }));
  let rows;
  try {
    const items = await findPlaces(q);
    rows = items.length > 0 ? items.map(choice) : [t('noSuchPlace')];
  } catch (error) {
    rows = [describeError(error)];
  }
  if (q !== $('where-name').value.trim()) return; // the user has typed more
  $('places').replaceChildren(...rows.map((row) => make('li', {}, row)));
}

async function chooseCurrentPlace() {
  const explain = (text) => $('places').replaceChildren(make('li', { role: 'alert' }, text));
  const position = await new Promise((resolve) => {
    navigator.geolocation.getCurrentPosition(resolve, () => resolve(null), { timeout: 15_000 });
  });
  if (!position) return explain(t('noLocation'));
  const { longitude: lon, latitude: lat } = position.coords;
  try {
    const { regions } = await api('GET', withQuery('/geo/lookup', { lon, lat }));
    if (regions.length === 0) return explain(t('noPlaceHere'));
    choosePlace({ name: regions[0].name, lon, lat });
  } catch (error) {
    explain(describeError(error));
  }
}

function openPlaceDialog() {
  $('where').showModal();
  suggestPlaces();
}

function setUpPlaceDialog() {
  showPlace();
  $('place').onclick = openPlaceDialog;
  $('where-name').oninput = suggestPlaces;
  $('here').onclick = () => whileBusy($('here'), chooseCurrentPlace);
  $('everywhere').onclick = () => choosePlace(null);
  $('where-close').onclick = () => $('where').close();
}

// The user's neighborhood, and the dialog in which they choose it.
'use strict';

const pinShape =
  'M12 21s7-6.5 7-12a7 7 0 0 0-14 0c0 5.5 7 12 7 12zM12 11a2 2 0 1 0 0-4 2 2 0 0 0 0 4z';

// place is { name, lon, lat }, or null for all neighborhoods.
let place = null;

const placeOf = ({ region, lon, lat }) => ({ name: region, lon, lat });

// loadPlace uses the neighborhood that was chosen in this browser, or else that of the user's
// latest listing.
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
  $('place').replaceChildren(lineIcon(pinShape), place?.name ?? t('everywhere'));
}

function choosePlace(chosen) {
  place = chosen;
  localStorage.setItem('place', JSON.stringify(place));
  showPlace();
  $('where').close();
  dispatchEvent(new Event('placechange'));
}

async function suggestPlaces() {
  const q = $('where-name').value.trim();
  const choice = ({ name, lon, lat }) => button(name, () => choosePlace({ name, lon, lat }));
  let rows;
  try {
    const path = withQuery('/geo/regions', { layer: 'neighbourhood', limit: 6, q });
    const { items } = await api('GET', path);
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

function setUpPlaceDialog() {
  showPlace();
  $('place').onclick = () => {
    $('where').showModal();
    suggestPlaces();
  };
  $('where-name').oninput = suggestPlaces;
  $('here').onclick = () => whileBusy($('here'), chooseCurrentPlace);
  $('everywhere').onclick = () => choosePlace(null);
  $('where-close').onclick = () => $('where').close();
}

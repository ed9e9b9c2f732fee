// The panel's Places tab, which describes the selected region and lists its neighbors and
// subregions.
'use strict';

// The properties that geo gives every region. Any other property comes from the uploaded file.
const standardProperties = [
  'layer',
  'id',
  'name',
  'parent',
  'area_km2',
  'centroid',
  'label',
  'valid_from',
  'valid_to',
  'version',
];

let pinLookup = null; // the response of GET /lookup for the pin
let neighborDepth = 1; // a listed neighbor is at most this many borders away

// selectPoint puts the pin at a point, and selects the region that contains it.
function selectPoint(point) {
  pin = point;
  redraw();
  return showingErrors(async () => {
    pinLookup = await getJSON('lookup', { ...unproject(point), at: route.at });
    const { regions } = pinLookup;
    const region = regions.find(({ layer }) => layer === selectableLayer().name) ?? regions[0];
    await navigate({ layer: region?.layer ?? '', region: region?.id ?? '', part: '' });
  });
}

function removePin() {
  pin = null;
  pinLookup = null;
}

function clearHighlights() {
  highlights = [];
  selectedLabel = null;
}

// selectRegion selects a region without a pin. An empty object clears the selection.
async function selectRegion({ layer = '', id = '' }) {
  removePin();
  await navigate({ layer, region: id, part: '' });
  // If the focused button was replaced, move the focus to the region's heading.
  if (document.activeElement === document.body) $('place').querySelector('h2')?.focus();
}

// showPlace loads the route's region, and shows it in the panel and on the map.
async function showPlace(signal, moveMap) {
  const { layer, region: id, at } = route;
  clearHighlights();
  redraw();
  if (!id) return showOverview();

  const path = `regions/${encodeURIComponent(id)}`;
  const [{ properties: region, geometry }, { items: neighbors }] = await Promise.all([
    getJSON(path, { layer, at, tolerance: 200 }, signal),
    getJSON(path + '/neighbors', { layer, at, depth: neighborDepth }, signal),
  ]);
  const [lon, lat] = region.label;
  const layerIndex = dataset.layers.findIndex(({ name }) => name === region.layer);
  const finerLayer = dataset.layers[layerIndex - 1];
  const [lookup, subregions] = await Promise.all([
    pinLookup ?? getJSON('lookup', { lon, lat, at }, signal),
    finerLayer &&
      getJSON('regions', { layer: finerLayer.name, parent: id, at, limit: regionsPerPage }, signal),
  ]);

  selectedLabel = newLabel({ ...region, lon, lat });
  highlightSelection(region.layer, id, neighbors);
  $('place').replaceChildren(
    regionCard(region, lookup),
    neighborsCard(region.layer, neighbors),
    subregions?.items.length > 1
      ? regionListCard(t('subregions'), subregions.items.map(newLabel))
      : '',
  );
  $('panel').scrollTop = 0;
  if (!pin && moveMap) flyToGeometry(geometry);
}

// highlightSelection highlights a region and its neighbors. More distant neighbors are paler.
function highlightSelection(layer, id, neighbors) {
  highlights = neighbors.map((neighbor) => ({
    layer,
    id: neighbor.id,
    fill: 'neighbor',
    alpha: 0.9 / neighbor.depth,
    stroke: 'accent',
    strokePx: 0.5,
  }));
  highlights.push({ layer, id, fill: 'selected', alpha: 0.9, stroke: 'accent', strokePx: 2.6 });
  redraw();
}

// showOverview fills the panel while no region is selected.
function showOverview() {
  if (!dataset) {
    const addData = button(t('addData'), () => navigate({ part: 'data' }), 'main-button');
    $('place').replaceChildren(card(t('noData'), buttonRow(addData)));
    return;
  }
  const date = dataset.at ? t('asOf', formatDate(dataset.at)) : t('asOfToday');
  const overview = card(
    pinLookup ? t('outsideRegions') : t('selectPoint'),
    hint(`${date}, ${t('version', dataset.version)}`),
  );
  overview.id = 'overview';
  const { name, hasAllLabels, labelsByParent } = dataset.layers.at(-1);
  const title = t('regionsByLayer', translateTerm(name));
  $('place').replaceChildren(
    overview,
    hasAllLabels ? regionListCard(title, labelsByParent.get('')) : '',
  );
}

// regionCard returns the card that describes a region. lookup.regions lists the regions that
// contain the pin, from the finest to the coarsest. If there is no pin, it lists those that contain
// the region's label point.
function regionCard(region, lookup) {
  // Without a pin, the breadcrumbs end at the selected region. Finer regions are in the lookup only
  // because they happen to contain the selected region's label point.
  const finest = pinLookup ? 0 : lookup.regions.findIndex(({ layer }) => layer === region.layer);
  const breadcrumb = ({ layer, id, name }) => {
    const node = button(name || id, () => navigate({ layer, region: id }));
    node.title = translateTerm(layer);
    node.ariaCurrent = layer === region.layer ? 'true' : null;
    return node;
  };
  const definitions = Object.entries(regionFacts(region, lookup)).flatMap(([name, value]) => [
    make('dt', {}, name),
    make('dd', {}, String(value)),
  ]);
  return card(
    hint(translateTerm(region.layer)),
    make('h2', { tabIndex: -1 }, region.name || region.id),
    buttonRow(...lookup.regions.slice(finest).reverse().map(breadcrumb)),
    make('dl', {}, definitions),
  );
}

// regionFacts returns the values that a region's card lists, by their captions.
function regionFacts(region, lookup) {
  const validFrom = formatDate(region.valid_from);
  const facts = {
    [t('area')]: formatArea(region.area_km2),
    [t('validity')]: region.valid_to
      ? t('fromTo', validFrom, formatDate(region.valid_to))
      : t('since', validFrom),
    [t('id')]: region.id,
  };
  if (Number.isFinite(pinLookup?.border_m)) {
    const caption = t('borderDistance', translateTerm(lookup.regions[0].layer));
    facts[caption] = pinLookup.on_border ? t('onBorder') : formatDistance(pinLookup.border_m);
  }
  const customProperties = Object.entries(region).filter(
    ([name, value]) => !standardProperties.includes(name) && typeof value !== 'object',
  );
  return { ...facts, ...Object.fromEntries(customProperties) };
}

function neighborsCard(layer, neighbors) {
  const options = [1, 2, 3].map((depth) => {
    const text = depth === 1 ? t('adjacent') : t('withinSteps', depth);
    return make('option', { value: depth, selected: depth === neighborDepth }, text);
  });
  const depthSelect = make('select', { ariaLabel: t('neighborRange') }, options);
  depthSelect.onchange = () => {
    neighborDepth = Number(depthSelect.value);
    showRoute({ moveMap: false });
  };
  return card(
    make('div', { className: 'heading' }, make('h3', {}, t('neighbors')), depthSelect),
    rowList(neighbors, ({ id, name, depth, border_m: borderMeters }) => ({
      text: name || id,
      note: depth > 1 ? t('steps', depth) : formatDistance(borderMeters),
      region: { layer, id, name },
      onSelect: () => selectRegion({ layer, id }),
    })),
    neighbors.length === 0 && hint(t('noNeighbors')),
  );
}

function regionListCard(title, labels) {
  return card(
    make('h3', {}, title),
    rowList(labels, (label) => ({
      text: label.name || label.id,
      note: formatArea(label.km2),
      region: label,
      onSelect: () => selectRegion(label),
    })),
  );
}

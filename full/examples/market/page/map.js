// The map on which a seller chooses a listing's location. It draws geo's neighborhoods as SVG.
'use strict';

const MAP_HALF_WIDTH = 160;
const MAP_HALF_HEIGHT = 120;
const MAP_MARGIN = 20;

// How far each arrow key moves the marker, in degrees of longitude and latitude.
const markerSteps = {
  ArrowLeft: [-0.001, 0],
  ArrowRight: [0.001, 0],
  ArrowUp: [0, 0.001],
  ArrowDown: [0, -0.001],
};

// roundDegrees rounds to about 100 m, as the market does before it stores a location.
const roundDegrees = (degrees) => Math.round(degrees * 1000) / 1000;

const ringsOf = ({ geometry }) =>
  geometry.type === 'Polygon' ? geometry.coordinates : geometry.coordinates.flat();

// fitProjection returns two functions that convert between degrees and map coordinates. The map is
// centered on the given point, and is scaled so that the entire GeoJSON feature is visible.
function fitProjection({ lon, lat }, feature) {
  const lonScale = Math.cos((lat * Math.PI) / 180); // degrees of longitude shrink toward the poles
  let degreesPerUnit = 0;
  for (const [x, y] of ringsOf(feature).flat()) {
    const horizontal = (Math.abs(x - lon) * lonScale) / (MAP_HALF_WIDTH - MAP_MARGIN);
    const vertical = Math.abs(y - lat) / (MAP_HALF_HEIGHT - MAP_MARGIN);
    degreesPerUnit = Math.max(degreesPerUnit, horizontal, vertical);
  }
  return {
    toMap: ([x, y]) => ({
      x: ((x - lon) * lonScale) / degreesPerUnit,
      y: (lat - y) / degreesPerUnit,
    }),
    toDegrees: ({ x, y }) => [lon + (x * degreesPerUnit) / lonScale, lat - y * degreesPerUnit],
  };
}

// loadMapData returns a region's feature, a projection for it, and all features in view.
async function loadMapData(center, { layer, id }) {
  const items = `/geo/collections/${encodeURIComponent(layer)}/items`;
  const own = await api('GET', `${items}/${encodeURIComponent(id)}`);
  const projection = fitProjection(center, own);
  const southWest = projection.toDegrees({ x: -MAP_HALF_WIDTH, y: MAP_HALF_HEIGHT });
  const northEast = projection.toDegrees({ x: MAP_HALF_WIDTH, y: -MAP_HALF_HEIGHT });
  const { features } = await api('GET', `${items}?limit=200&bbox=${southWest},${northEast}`);
  return { own, features, ...projection };
}

// locationMap returns a map around a point. It calls onMove with { name, lon, lat } whenever the
// user moves the marker.
async function locationMap(center, onMove) {
  const region = await lookUpPlace(center);
  if (!region) return note(describeError({ code: 'place-unknown' }));
  const { own, features, toMap, toDegrees } = await loadMapData(center, region);
  const pathOf = (points) => `M${points.map(toMap).map(({ x, y }) => `${x} ${y}`)}z`;
  const areas = features.map((feature) => {
    const d = ringsOf(feature).map(pathOf).join('');
    return makeSVG('path', { d, class: feature.id === own.id ? 'chosen' : '' });
  });
  const labels = features.map(({ properties: { label, name } }) =>
    makeSVG('text', { ...toMap(label), dy: -10 }, placeName(name)),
  );
  const marker = makeSVG('circle', { r: 6 });
  const viewBox = [-MAP_HALF_WIDTH, -MAP_HALF_HEIGHT, 2 * MAP_HALF_WIDTH, 2 * MAP_HALF_HEIGHT];
  const attributes = { id: 'map', viewBox, tabindex: 0, role: 'application' };
  const map = makeSVG('svg', attributes, ...areas, ...labels, marker);
  map.ariaLabel = t('mapHelp');

  let current = center;
  const moveMarker = (degrees) => {
    const [lon, lat] = degrees.map(roundDegrees);
    const { x, y } = toMap([lon, lat]);
    const index = areas.findIndex((area) => area.isPointInFill(new DOMPoint(x, y)));
    if (index < 0 || Math.abs(x) > MAP_HALF_WIDTH || Math.abs(y) > MAP_HALF_HEIGHT) return;
    marker.setAttribute('cx', x);
    marker.setAttribute('cy', y);
    areas.forEach((area, i) => area.classList.toggle('chosen', i === index));
    current = { name: features[index].properties.name, lon, lat };
    onMove(current);
  };
  map.onclick = ({ clientX, clientY }) => {
    const point = new DOMPoint(clientX, clientY).matrixTransform(map.getScreenCTM().inverse());
    moveMarker(toDegrees(point));
  };
  map.onkeydown = (event) => {
    const step = markerSteps[event.key];
    if (!step) return;
    event.preventDefault();
    moveMarker([current.lon + step[0], current.lat + step[1]]);
  };
  return map;
}

// Loads the dataset that the map shows: its bounds, its layers and the labels of its regions.
'use strict';

const maxLabelsPerParent = 10_000;

// The dataset on the map, or null if there is none. Its fields are:
//
//   at           the date for which it was loaded, or '' for today
//   version      the version that is active on that date
//   tileVersion  the version whose tiles are drawn, which differs while the user views changes
//   box          the bounds in world coordinates
//   maxZoom      the highest zoom that has tiles
//   layers       the results of loadLayer, from the finest layer to the coarsest
let dataset = null;

// The styles of the layers, from the coarsest to the finest. A layer's borders start to appear when
// a typical region is minRegionPx wide. font and color are keys of the theme.
const layerStyles = [
  {
    minRegionPx: 9,
    border: { width: 1.5, alpha: 0.6 },
    label: { weight: 700, sizePx: 17, font: 'display', color: 'ink' },
  },
  {
    minRegionPx: 9,
    border: { width: 1.2, alpha: 0.42 },
    label: { weight: 650, sizePx: 14, font: 'text', color: 'ink' },
  },
  {
    minRegionPx: 14,
    border: { width: 0.9, alpha: 0.28 },
    label: { weight: 500, sizePx: 12.5, font: 'text', color: 'ink' },
  },
  {
    minRegionPx: 60,
    border: { width: 0.8, alpha: 0.28 },
    label: { weight: 400, sizePx: 11.5, font: 'text', color: 'soft' },
  },
];
const districtStyle = layerStyles[1];

// loadDataset loads the dataset that is active on the given date into the global variable dataset.
// The date '' means today. loadDataset changes nothing if the timeline is empty, or if today was
// requested and no dataset is active. It throws if the date is before the first dataset.
async function loadDataset(at) {
  const { items, timeline } = await getJSON('datasets');
  const activeToday = items.find(({ active }) => active);
  if (!timeline.length || (!at && !activeToday)) return;
  const entry = at ? timeline.findLast(({ valid_from: from }) => from <= at) : activeToday;
  const version = entry?.version;
  if (!version) throw new Error(t('tooEarly', formatDate(timeline[0].valid_from)));

  // A layer's rank is its index in layerStyles, so the coarsest layer has rank 0. With fewer than
  // three layers, the finest one still has rank 2, so that it is drawn like neighborhoods.
  const layerNames = items.find((item) => item.version === version).layers;
  const finestRank = Math.max(layerNames.length, 3) - 1;
  const [tileJSON, ...layers] = await Promise.all([
    getJSON('tiles.json', { at }),
    ...layerNames.map((name, i) => loadLayer(name, finestRank - i, at)),
  ]);

  // All layers cover the same land, so the typical width of a layer's regions can be computed from
  // their number.
  const coarsest = layers.at(-1);
  for (const layer of layers) {
    layer.regionSize = coarsest.regionSize * Math.sqrt(coarsest.regionCount / layer.regionCount);
  }

  // The new labels were projected with the previous dataset's seamX (see projection.js), which can
  // have added 1 to their x. Undo that, and reset the seam.
  const labels = layers.flatMap((layer) => [...layer.labelsByParent.values()].flat());
  for (const label of labels) label.x %= 1;
  seamX = 0;

  const [west, south, east, north] = tileJSON.bounds;
  const box = boundingBox([
    [west, south],
    [east, north],
  ]);
  const spansAllLongitudes = box.x1 - box.x0 === 1;
  if (spansAllLongitudes && labels.length) moveSeam(box, labels);
  dataset = { at, version, tileVersion: version, box, maxZoom: tileJSON.maxzoom, layers };
}

// moveSeam moves the seam, the meridian at which the map is cut, away from the land. The new seam
// is in the middle of the widest gap between labels. moveSeam updates the labels and the box to
// match. It does nothing if that gap is less than half of the world.
function moveSeam(box, labels) {
  const xs = labels.map(({ x }) => x).sort((a, b) => a - b);
  const gaps = xs.map((x, i) => (xs[i + 1] ?? xs[0] + 1) - x);
  const widest = gaps.indexOf(Math.max(...gaps));
  if (gaps[widest] < 0.5) return;
  seamX = (xs[widest] + gaps[widest] / 2) % 1;
  for (const label of labels) label.x = wrapAtSeam(label.x);
  box.x0 = Math.min(...labels.map(({ x, size }) => x - size));
  box.x1 = Math.max(...labels.map(({ x, size }) => x + size));
}

// loadLayer fetches the first page of a layer's regions, and returns the layer. If that page has
// all regions, labelsByParent has their labels under the key ''. Otherwise it starts empty, and
// loadLabels fills it as the user zooms in.
async function loadLayer(name, rank, at) {
  // Layers that are finer than neighborhoods have too many regions to load here.
  const limit = rank > 2 ? 1 : regionsPerPage;
  const { items, next } = await getJSON('regions', { layer: name, at, limit });
  const labels = items.map(newLabel);
  const totalArea = labels.reduce((sum, label) => sum + label.size ** 2, 0);
  return {
    name,
    style: layerStyles[Math.min(rank, layerStyles.length - 1)],
    regionSize: Math.sqrt(totalArea / labels.length), // a typical width in world coordinates
    regionCount: next ? await countRegions(name, at) : labels.length,
    colorIndexes: assignColors(items),
    hasAllLabels: !next,
    labelsByParent: new Map(next ? [] : [['', labels]]),
  };
}

async function countRegions(layerName, at) {
  const path = `collections/${encodeURIComponent(layerName)}/items`;
  const { numberMatched } = await getJSON(path, { datetime: at, limit: 1 });
  return numberMatched;
}

// assignColors returns a Map from region IDs to color indexes. Each region gets the lowest index
// that none of its neighbors has.
function assignColors(regions) {
  const colorIndexes = new Map();
  for (const { id, neighbors } of regions) {
    const used = new Set(neighbors.map((neighbor) => colorIndexes.get(neighbor)));
    let index = 0;
    while (used.has(index)) index++;
    colorIndexes.set(id, index);
  }
  return colorIndexes;
}

// newLabel returns the map label for a region of the API.
function newLabel({ layer, id, name, lon, lat, area_km2: km2 }) {
  const point = project(lon, lat);
  return {
    layer,
    id,
    name,
    km2,
    ...point,
    // The side of a square with the region's area, in world coordinates.
    size: (Math.sqrt(km2) * 1_000) / worldWidthMeters(point.y),
    widthPx: 0, // measured when the label is first in view
    opacity: 0,
  };
}

// loadLabels fetches the labels of a layer's regions inside one parent region, unless they were
// fetched before. It sorts them by descending region size, because the earlier label is drawn when
// two overlap.
async function loadLabels(layer, parent) {
  if (layer.labelsByParent.has(parent)) return;
  const labels = [];
  layer.labelsByParent.set(parent, labels);
  const query = { layer: layer.name, parent, at: dataset.at, cursor: '', limit: regionsPerPage };
  while (query.cursor !== undefined && labels.length < maxLabelsPerParent) {
    const page = await getJSON('regions', query).catch(() => ({ items: [] }));
    labels.push(...page.items.map(newLabel));
    query.cursor = page.next;
  }
  labels.sort((a, b) => b.size - a.size);
  redraw();
}

// Fetches and caches vector tiles, and renders each one into an image.
'use strict';

const tileSizePx = 512; // a tile's width when the view has the tile's zoom level
const maxCachedTiles = 300; // in addition to the tiles in view
const maxCachedImages = 40; // how many tiles out of view keep their rendered image

const tileCache = new Map(); // by URL, from the least to the most recently used

// getTile returns a tile from the cache, or adds an empty one. If the map continues east of the
// antimeridian, x can be 2^z or more. Such a tile has the same data as the tile in column x - 2^z,
// so its URL ends in the fragment "#" + x to give it a separate key in the cache.
function getTile(z, x, y) {
  const url = `tiles/${dataset.tileVersion}/all/${z}/${x % 2 ** z}/${y}.mvt#${x}`;
  const tile = tileCache.get(url) ?? {
    z,
    x,
    y,
    url,
    download: null, // an AbortController, once the download has started
    layers: null, // the result of decodeTile
    image: null,
    theme: null, // the theme with which the image was rendered
  };
  tileCache.delete(url);
  tileCache.set(url, tile);
  return tile;
}

// tilesInView returns the tiles that cover the view, starting with the nearest to its center.
function tilesInView() {
  const z = clamp(Math.round(view.z), 0, dataset.maxZoom);
  const tilesPerSide = 2 ** z;

  // tileIndex returns the row or column of the tile that contains a world coordinate. The result is
  // limited to the tiles between origin and origin + 1.
  const tileIndex = (coordinate, origin) => {
    const first = Math.floor(origin * tilesPerSide);
    const last = Math.ceil((origin + 1) * tilesPerSide) - 1;
    return clamp(Math.floor(coordinate * tilesPerSide), first, last);
  };
  const halfWidth = map.clientWidth / worldSizePx() / 2;
  const halfHeight = map.clientHeight / worldSizePx() / 2;
  const minX = tileIndex(view.x - halfWidth, seamX);
  const maxX = tileIndex(view.x + halfWidth, seamX);
  const minY = tileIndex(view.y - halfHeight, 0);
  const maxY = tileIndex(view.y + halfHeight, 0);

  const tiles = [];
  for (let y = minY; y <= maxY; y++) {
    for (let x = minX; x <= maxX; x++) tiles.push(getTile(z, x, y));
  }
  const distanceFromCenter = ({ x, y }) =>
    Math.hypot((x + 0.5) / tilesPerSide - view.x, (y + 0.5) / tilesPerSide - view.y);
  return tiles.sort((a, b) => distanceFromCenter(a) - distanceFromCenter(b));
}

// updateTileCache starts to download the visible tiles, cancels the downloads of all other tiles,
// and evicts the least recently used ones.
function updateTileCache(visibleTiles) {
  const hiddenTiles = [...tileCache.values()]
    .reverse()
    .filter((tile) => !visibleTiles.includes(tile));
  for (const tile of hiddenTiles) {
    if (!tile.layers) tile.download?.abort();
  }
  for (const tile of hiddenTiles.slice(maxCachedImages)) tile.image = null;
  for (const tile of hiddenTiles.slice(maxCachedTiles)) tileCache.delete(tile.url);
  for (const tile of visibleTiles) {
    if (!tile.download) loadTile(tile);
  }
}

async function loadTile(tile) {
  tile.download = new AbortController();
  try {
    const options = { signal: tile.download.signal, cache: 'default' };
    const response = await request('GET', tile.url, options);
    const bytes = new Uint8Array(await response.arrayBuffer());
    tile.layers = decodeTile(bytes, antimeridianEdges(tile));
    redraw();
  } catch (error) {
    tileCache.delete(tile.url); // so that the next frame tries again
    showError(error);
  }
}

// antimeridianEdges returns the hiddenEdges argument of decodeTile for a tile.
function antimeridianEdges({ z, x }) {
  const tilesPerSide = 2 ** z;
  const column = x % tilesPerSide;
  const edges = {};
  if (column === 0) edges[0] = -tileExtent;
  if (column === tilesPerSide - 1) edges[tileExtent] = 2 * tileExtent;
  return edges;
}

function joinPaths(regions) {
  const joined = new Path2D();
  for (const { path } of regions) joined.addPath(path);
  return joined;
}

// renderTile sets a tile's image, with the given size in device pixels. It draws the sea, the
// coast, the land and the borders, in this order.
function renderTile(tile, width, height) {
  const image = new OffscreenCanvas(width, height);
  const context = image.getContext('2d', { alpha: false });
  const stroke = (path, color, widthPx, alpha = 1) => {
    context.strokeStyle = color;
    context.lineWidth = (widthPx * pixelRatio * tileExtent) / width;
    context.globalAlpha = alpha;
    context.stroke(path);
  };
  const layers = dataset.layers
    .map((layer) => ({ ...layer, regions: regionsInTile(tile, layer.name) }))
    .filter(({ regions }) => regions.length);

  context.fillStyle = theme.sea;
  context.fillRect(0, 0, width, height);
  context.scale(width / tileExtent, height / tileExtent);
  context.lineJoin = 'round';
  if (layers.length) {
    // Outline all regions, and then fill them. The fill covers the outlines between regions, so
    // only the coast remains visible.
    const coarsest = layers.at(-1);
    const outlines = joinPaths(coarsest.regions);
    stroke(outlines, theme.shallow, 10);
    stroke(outlines, theme.coast, 2);
    fillRegions(context, layers.find(({ style }) => style === districtStyle) ?? coarsest);
  }
  for (const layer of layers) {
    const { border } = layer.style;
    const fadeIn = clamp((layerScale(layer) - 1) / 2, 0, 1);
    if (fadeIn) stroke(joinPaths(layer.regions), theme.border, border.width, border.alpha * fadeIn);
  }
  tile.image = image;
  tile.theme = theme;
}

// fillRegions fills regions with the theme's land colors, using one path for each color.
function fillRegions(context, { regions, colorIndexes }) {
  const colorOf = ({ id, featureID }) =>
    theme.landColors[(colorIndexes.get(id) ?? featureID) % theme.landColors.length];
  for (const [color, group] of Map.groupBy(regions, colorOf)) {
    context.fillStyle = color;
    context.fill(joinPaths(group));
  }
}

// regionsInTile returns a tile's regions in one layer, or none if the tile has not loaded yet.
const regionsInTile = (tile, layerName) => [...(tile.layers?.[layerName]?.values() ?? [])];

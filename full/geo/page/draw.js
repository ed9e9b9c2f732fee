// Draws the map on the canvas: tiles, highlighted regions, labels, the pin and the scale bar.
// Lengths whose names end in Px are CSS pixels. The canvas itself uses device pixels.
'use strict';

const idleAfterMs = 120; // the view counts as idle once it has been still for this long
const renderBudgetMs = 8; // the time per frame for rendering outdated tile images again
const maxFrameMs = 50; // one frame advances an animation by at most this much

const map = $('map');
const mapContext = map.getContext('2d', { alpha: false });
const view = { x: 0.5, y: 0.5, z: 1 }; // the center in world coordinates, and the zoom
let pixelRatio = 1; // device pixels per CSS pixel
let theme = {}; // the colors and fonts from the style sheet

// A highlight is { layer, id, fill, alpha, stroke, strokePx }. fill and stroke are keys of the
// theme.
let highlights = [];
let hovered = null; // the highlight of the region under the pointer
let selectedLabel = null; // the label of the region that the panel describes
let pin = null; // the point that the user selected

let pendingFrame = 0; // the ID from requestAnimationFrame, or 0
let lastFrameTime = 0;
let lastMoveTime = 0;

const worldSizePx = () => tileSizePx * 2 ** view.z;

// layerScale returns the width of a layer's typical region at the current zoom, as a multiple of
// layer.style.minRegionPx. The layer's borders start to fade in at a scale of 1, and are fully
// visible at 3.
const layerScale = (layer) => (layer.regionSize * worldSizePx()) / layer.style.minRegionPx;

// selectableLayer returns the layer in which the pointer selects regions. It is the finest one
// whose borders are fully visible.
const selectableLayer = () =>
  dataset.layers.find((layer) => layerScale(layer) > 3) ?? dataset.layers.at(-1);

function redraw() {
  pendingFrame ||= requestAnimationFrame(drawFrame);
}

// readTheme copies the colors and fonts from CSS variables, which a canvas cannot use directly.
function readTheme() {
  const style = getComputedStyle(document.documentElement);
  const variable = (name) => style.getPropertyValue('--' + name).trim();
  const names = [
    ...['sea', 'shallow', 'coast', 'border', 'halo', 'ink', 'soft', 'accent'],
    ...['selected', 'neighbor', 'added', 'removed', 'changed', 'renamed'],
    ...['text', 'display'], // fonts
  ];
  theme = Object.fromEntries(names.map((name) => [name, variable(name)]));
  const landHues = [85, 145, 25, 305, 115, 350, 185, 55];
  theme.landColors = landHues.map((hue) => `oklch(${variable('land')} ${hue})`);
  redraw();
}

function resizeCanvas() {
  pixelRatio = devicePixelRatio;
  map.width = Math.round(map.clientWidth * pixelRatio);
  map.height = Math.round(map.clientHeight * pixelRatio);
  lastMoveTime = performance.now();
  if (dataset) constrainView();
  drawFrame(lastMoveTime); // immediately, because resizing has cleared the canvas
}

// drawFrame draws the map. It requests another frame while the view moves, a label fades, or a tile
// needs to be rendered again.
function drawFrame(now) {
  pendingFrame = 0;
  mapContext.fillStyle = theme.sea;
  mapContext.fillRect(0, 0, map.width, map.height);
  if (!dataset || !map.width) return;

  const elapsedMs = clamp(now - lastFrameTime, 0, maxFrameMs);
  lastFrameTime = now;
  if (animation) {
    const isRunning = animation(elapsedMs);
    if (!isRunning) stopAnimation();
    lastMoveTime = now;
    constrainView();
  }
  const isIdle = now - lastMoveTime > idleAfterMs;

  const viewport = currentViewport();
  const tiles = tilesInView();
  updateTileCache(tiles);
  const tilesDone = drawTiles(tiles, viewport, isIdle);
  drawHighlights(tiles, viewport);
  const labelsDone = drawLabels(viewport, elapsedMs);
  if (pin) drawPin(toCanvas(pin, viewport));
  showScaleBar();
  if (!isIdle || !tilesDone || !labelsDone) return redraw();

  saveViewInURL();
  loadVisibleLabels(tiles);
}

// currentViewport returns the width of the world map, and the position of the canvas's top left
// corner on that map. All are in device pixels. The position is rounded to keep lines sharp.
function currentViewport() {
  const worldSize = worldSizePx() * pixelRatio;
  return {
    worldSize,
    left: Math.round(view.x * worldSize - map.width / 2),
    top: Math.round(view.y * worldSize - map.height / 2),
  };
}

const toCanvas = ({ x, y }, { worldSize, left, top }) => ({
  x: x * worldSize - left,
  y: y * worldSize - top,
});

// tileRect returns a tile's [x, y, width, height] on the canvas. It rounds the edges instead of the
// size, so that adjacent tiles leave no gap.
function tileRect({ z, x, y }, { worldSize, left, top }) {
  const edge = (index) => Math.round((index / 2 ** z) * worldSize);
  return [edge(x) - left, edge(y) - top, edge(x + 1) - edge(x), edge(y + 1) - edge(y)];
}

// drawTiles draws the visible tiles, and returns whether all their images are up to date. An
// outdated image is stretched until the view is idle and the frame has time to render it again.
function drawTiles(visibleTiles, viewport, isIdle) {
  const start = performance.now();
  const loadedTiles = visibleTiles.filter((tile) => tile.layers);
  if (loadedTiles.length < visibleTiles.length) drawPlaceholders(visibleTiles, viewport);

  let isUpToDate = true;
  for (const tile of loadedTiles) {
    const [x, y, width, height] = tileRect(tile, viewport);
    const { image } = tile;
    if (!image || image.width !== width || image.height !== height || tile.theme !== theme) {
      const hasTime = isIdle && performance.now() - start < renderBudgetMs;
      if (!image || hasTime) renderTile(tile, width, height);
      else isUpToDate = false;
    }
    mapContext.drawImage(tile.image, x, y, width, height);
  }
  return isUpToDate;
}

// drawPlaceholders draws the cached tiles of other zoom levels, to fill the gaps where tiles are
// still loading.
function drawPlaceholders(visibleTiles, viewport) {
  const tiles = [...tileCache.values()].filter(
    (tile) => tile.image && !visibleTiles.includes(tile),
  );
  tiles.sort((a, b) => a.z - b.z);
  for (const tile of tiles) mapContext.drawImage(tile.image, ...tileRect(tile, viewport));
}

// drawHighlights fills and outlines the highlighted regions. The fill fades out as the user zooms
// in and a layer's regions become large, until only the outline remains.
function drawHighlights(visibleTiles, viewport) {
  const fillOpacity = {};
  for (const { name, regionSize } of dataset.layers) {
    fillOpacity[name] = clamp(1.2 - (regionSize * worldSizePx()) / 450, 0, 1);
  }
  const allHighlights = hovered ? [...highlights, hovered] : highlights;
  for (const tile of visibleTiles) {
    const pathOf = ({ layer, id }) => tile.layers?.[layer]?.get(id)?.path;
    const shapes = allHighlights
      .map((highlight) => ({ ...highlight, path: pathOf(highlight) }))
      .filter(({ path }) => path);
    if (!shapes.length) continue;

    const [x, y, width, height] = tileRect(tile, viewport);
    mapContext.save();
    mapContext.beginPath();
    mapContext.rect(x, y, width, height);
    mapContext.clip();
    mapContext.setTransform(width / tileExtent, 0, 0, height / tileExtent, x, y);
    mapContext.lineJoin = 'round';
    for (const { path, layer, fill, alpha } of shapes) {
      mapContext.fillStyle = theme[fill];
      mapContext.globalAlpha = alpha * (fillOpacity[layer] ?? 1);
      mapContext.fill(path);
    }
    mapContext.globalAlpha = 1;
    for (const { path, stroke, strokePx } of shapes) {
      mapContext.strokeStyle = theme[stroke];
      mapContext.lineWidth = (strokePx * pixelRatio * tileExtent) / width;
      mapContext.stroke(path);
    }
    mapContext.restore();
  }
}

function drawPin({ x, y }) {
  mapContext.beginPath();
  mapContext.arc(x, y, 5.5 * pixelRatio, 0, 2 * Math.PI);
  mapContext.fillStyle = theme.accent;
  mapContext.strokeStyle = theme.halo;
  mapContext.lineWidth = 2.5 * pixelRatio;
  mapContext.fill();
  mapContext.stroke();
}

// showScaleBar shows the longest round distance, such as 200 m or 5 km, that fits into 100 pixels.
function showScaleBar() {
  const maxBarPx = 100;
  const maxMeters = (maxBarPx * worldWidthMeters(view.y)) / worldSizePx();
  const powerOfTen = 10 ** Math.floor(Math.log10(maxMeters));
  const meters = [5, 2, 1].find((digit) => digit * powerOfTen <= maxMeters) * powerOfTen;
  $('scale').style.width = `${Math.round((maxBarPx * meters) / maxMeters)}px`;
  $('scale-text').textContent = formatDistance(meters);
}

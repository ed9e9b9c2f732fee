// Handles the mouse, touch and keyboard on the map, and its zoom buttons.
'use strict';

const minDragPx = 4; // a shorter movement is a click
const speedSmoothingMs = 60;
const maxFlickPauseMs = 50; // after a longer pause, releasing the map does not make it glide
const arrowKeySpeed = 1.1; // pixels per millisecond

const pointers = new Map(); // the positions of the pressed pointers, by ID
let draggedPx = 0;
let dragSpeed = { x: 0, y: 0, time: 0 }; // pixels per millisecond, as of the last movement

// currentGesture returns the center of the pressed pointers, and the radius of a pinch gesture. The
// zoom follows changes of the radius. For a single pointer the radius is always 1, so that dragging
// does not zoom.
function currentGesture() {
  const positions = [...pointers.values()];
  const mean = (axis) =>
    positions.reduce((sum, position) => sum + position[axis], 0) / positions.length;
  const x = mean('x');
  const y = mean('y');
  const radius = positions.length > 1 ? Math.hypot(positions[0].x - x, positions[0].y - y) : 1;
  return { x, y, radius };
}

// updateDragSpeed adds a movement to the moving average of the speed.
function updateDragSpeed(dx, dy, time) {
  const ms = Math.max(time - dragSpeed.time, 1);
  const weight = Math.min(ms / speedSmoothingMs, 1);
  dragSpeed = {
    x: dragSpeed.x * (1 - weight) + (dx / ms) * weight,
    y: dragSpeed.y * (1 - weight) + (dy / ms) * weight,
    time,
  };
}

map.onpointerdown = (event) => {
  map.setPointerCapture(event.pointerId);
  if (pointers.size === 0) {
    draggedPx = 0;
    dragSpeed = { x: 0, y: 0, time: event.timeStamp };
  }
  pointers.set(event.pointerId, { x: event.offsetX, y: event.offsetY });
  stopAnimation();
};

map.onpointermove = (event) => {
  if (!dataset) return;
  if (!pointers.has(event.pointerId)) {
    if (event.pointerType === 'mouse') setHovered(regionAt(event.offsetX, event.offsetY));
    return;
  }
  const before = currentGesture();
  pointers.set(event.pointerId, { x: event.offsetX, y: event.offsetY });
  const after = currentGesture();
  const dx = after.x - before.x;
  const dy = after.y - before.y;
  draggedPx += Math.hypot(dx, dy) + Math.abs(after.radius - before.radius);
  if (draggedPx < minDragPx) return;

  updateDragSpeed(dx, dy, event.timeStamp);
  panBy(dx, dy);
  zoomAround(view.z + Math.log2(after.radius / before.radius), after.x, after.y);
  viewChanged();
  map.classList.add('dragging');
};

map.onpointerup = map.onpointercancel = (event) => {
  pointers.delete(event.pointerId);
  if (pointers.size > 0) return;
  map.classList.remove('dragging');
  const isFlick = draggedPx >= minDragPx && event.timeStamp - dragSpeed.time < maxFlickPauseMs;
  if (dataset && isFlick) glide(dragSpeed.x, dragSpeed.y);
};

map.onpointerleave = () => setHovered(null);

map.onclick = (event) => {
  const isSingleClick = draggedPx < minDragPx && event.detail < 2;
  if (dataset && isSingleClick) selectPoint(pointAt(event.offsetX, event.offsetY));
};

map.ondblclick = (event) => {
  if (dataset) zoomBy(event.shiftKey ? -1 : 1, event.offsetX, event.offsetY);
};

function handleWheel(event) {
  event.preventDefault();
  const pxPerUnit = [1, 20, 400][event.deltaMode]; // the unit is a pixel, a line or a page
  const pxPerZoomLevel = event.ctrlKey ? 90 : 260; // browsers set ctrlKey for a touchpad pinch
  const levels = clamp((-event.deltaY * pxPerUnit) / pxPerZoomLevel, -1, 1);
  if (dataset) zoomBy(levels, event.offsetX, event.offsetY);
}
map.addEventListener('wheel', handleWheel, { passive: false });

const keyActions = {
  ArrowLeft: () => glide(arrowKeySpeed, 0),
  ArrowRight: () => glide(-arrowKeySpeed, 0),
  ArrowUp: () => glide(0, arrowKeySpeed),
  ArrowDown: () => glide(0, -arrowKeySpeed),
  '+': () => zoomBy(1),
  '=': () => zoomBy(1),
  '-': () => zoomBy(-1),
  0: () => flyToBox(dataset.box),
  Enter: () => selectPoint({ x: view.x, y: view.y }),
  Escape: () => selectRegion({}),
};

map.onkeydown = (event) => {
  const action = keyActions[event.key];
  if (!dataset || !action || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  action();
};

for (const [id, key] of Object.entries({ 'zoom-in': '+', 'zoom-out': '-', 'zoom-all': '0' })) {
  $(id).onclick = () => {
    if (dataset) keyActions[key]();
  };
}

const hitTestContext = new OffscreenCanvas(1, 1).getContext('2d');

// regionAt returns the region of the selectable layer at a position on the map element, or null.
function regionAt(x, y) {
  const point = pointAt(x, y);
  const layer = selectableLayer().name;
  for (const tile of tilesInView()) {
    const tileX = (point.x * 2 ** tile.z - tile.x) * tileExtent;
    const tileY = (point.y * 2 ** tile.z - tile.y) * tileExtent;
    if (tileX < 0 || tileY < 0 || tileX >= tileExtent || tileY >= tileExtent) continue;
    for (const { id, name, path } of regionsInTile(tile, layer)) {
      if (hitTestContext.isPointInPath(path, tileX, tileY)) return { layer, id, name };
    }
  }
  return null;
}

// setHovered highlights a region and shows its name next to the scale bar. Pass null to remove the
// highlight and the name.
function setHovered(region) {
  if (hovered?.id === region?.id && hovered?.layer === region?.layer) return;
  hovered = region && { ...region, fill: 'ink', alpha: 0.07, stroke: 'ink', strokePx: 1.3 };
  map.classList.toggle('over-region', Boolean(region));
  $('hovered-name').textContent = region?.name ?? '';
  redraw();
}

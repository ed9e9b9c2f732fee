// Draws the names of regions so that they do not overlap, and fades them in and out.
'use strict';

const labelFadeMs = 160;
const labelMarginPx = 90; // a label this far outside the canvas may still reach into it
const minLabeledRegionPx = 22;
const maxLabeledRegionPx = 900;
const minRegionToLabelRatio = 0.62; // lets a label be somewhat wider than its region

const layerShowsLabels = (layer) => layerScale(layer) > 1.5;

// loadVisibleLabels fetches the missing labels of the regions in the given tiles.
function loadVisibleLabels(tiles) {
  for (const layer of dataset.layers) {
    if (layer.hasAllLabels || !layerShowsLabels(layer)) continue;
    for (const tile of tiles) {
      for (const { parent } of regionsInTile(tile, layer.name)) loadLabels(layer, parent ?? '');
    }
  }
}

// drawLabels draws each label that does not overlap one that was placed earlier. It places the
// selected region's label first, and then the layers from the coarsest to the finest. It returns
// true if all labels have finished fading in or out.
function drawLabels(viewport, elapsedMs) {
  const occupied = []; // the boxes of the labels that have been placed
  let isDone = true;

  const drawLabel = (label, style, isWanted) => {
    const box = labelBox(label, style, viewport);
    if (!box) {
      label.opacity = 0;
      return;
    }
    const isShown = isWanted(label) && !occupied.some((other) => boxesOverlap(box, other));
    if (isShown) occupied.push(box);
    if (label.opacity !== (isShown ? 1 : 0)) {
      const change = (isShown ? elapsedMs : -elapsedMs) / labelFadeMs;
      label.opacity = clamp(label.opacity + change, 0, 1);
      isDone = false;
    }
    if (!label.opacity) return;
    mapContext.globalAlpha = label.opacity;
    mapContext.strokeText(label.name, box.x, box.y);
    mapContext.fillText(label.name, box.x, box.y);
  };

  mapContext.textAlign = 'center';
  mapContext.textBaseline = 'middle';
  mapContext.lineJoin = 'round';
  mapContext.strokeStyle = theme.halo;
  mapContext.lineWidth = 3.5 * pixelRatio;
  if (selectedLabel) {
    setLabelStyle(districtStyle.label);
    drawLabel(selectedLabel, districtStyle.label, () => true);
  }
  for (const layer of dataset.layers.toReversed()) {
    const isWanted = (label) =>
      layerShowsLabels(layer) && label.id !== selectedLabel?.id && fitsRegion(label);
    setLabelStyle(layer.style.label);
    for (const labels of layer.labelsByParent.values()) {
      for (const label of labels) drawLabel(label, layer.style.label, isWanted);
    }
  }
  mapContext.globalAlpha = 1;
  return isDone;
}

function setLabelStyle({ weight, sizePx, font, color }) {
  mapContext.font = `${weight} ${sizePx * pixelRatio}px ${theme[font]}`;
  mapContext.fillStyle = theme[color];
}

// labelBox returns the padded box that a label needs on the canvas, or null if the label is out of
// view. It measures the text with the canvas's current font.
function labelBox(label, style, viewport) {
  const center = toCanvas(label, viewport);
  const x = Math.round(center.x);
  const y = Math.round(center.y);
  const margin = labelMarginPx * pixelRatio;
  if (x < -margin || y < -margin || x > map.width + margin || y > map.height + margin) return null;
  label.widthPx ||= mapContext.measureText(label.name).width / pixelRatio;
  const halfWidth = (label.widthPx / 2 + 9) * pixelRatio;
  const halfHeight = (style.sizePx / 2 + 6) * pixelRatio;
  return { x, y, halfWidth, halfHeight };
}

const boxesOverlap = (a, b) =>
  Math.abs(a.x - b.x) < a.halfWidth + b.halfWidth &&
  Math.abs(a.y - b.y) < a.halfHeight + b.halfHeight;

// fitsRegion reports whether a label's region is neither too small nor too large on the screen.
function fitsRegion(label) {
  const regionPx = label.size * worldSizePx();
  const minPx = Math.max(minLabeledRegionPx, minRegionToLabelRatio * label.widthPx);
  return regionPx > minPx && regionPx < maxLabeledRegionPx;
}

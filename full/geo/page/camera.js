// Moves the view: panning, zooming and their animations.
'use strict';

const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');

// The running animation, or null. It is a function that advances the view by a number of
// milliseconds, and returns false when it has finished.
let animation = null;
let targetZoom = null; // the final zoom of a running zoomBy, so that repeated calls add up
let fitsDataset = false; // whether the view keeps fitting the dataset when the window resizes

// startAnimation replaces the running animation. If the user prefers reduced motion, it skips to
// the end.
function startAnimation(advance, finalZoom = null) {
  animation = advance;
  if (reducedMotion.matches) {
    let isRunning = true;
    while (isRunning) isRunning = advance(1_000);
    animation = () => false;
  }
  targetZoom = finalZoom;
  fitsDataset = false;
  redraw();
}

// viewChanged must be called after the view was changed without an animation. It starts an
// animation that ends immediately, so that the next frame constrains the view and redraws it.
const viewChanged = () => startAnimation(() => false);

function stopAnimation() {
  animation = null;
  targetZoom = null;
}

// zoomToFit returns the zoom at which a box fits into the view with a small margin.
function zoomToFit({ x0, y0, x1, y1 }) {
  const usableShare = 0.88;
  const worldPxForWidth = (map.clientWidth * usableShare) / (x1 - x0);
  const worldPxForHeight = (map.clientHeight * usableShare) / (y1 - y0);
  return Math.log2(Math.min(worldPxForWidth, worldPxForHeight) / tileSizePx);
}

const clampZoom = (z) => clamp(z, zoomToFit(dataset.box) - 0.4, dataset.maxZoom + 1);

// constrainView keeps the view's center inside the dataset's bounds, and its zoom within the
// limits.
function constrainView() {
  const { box } = dataset;
  if (fitsDataset) {
    Object.assign(view, boxCenter(box), { z: zoomToFit(box) });
    return;
  }
  view.x = clamp(view.x, box.x0, box.x1);
  view.y = clamp(view.y, box.y0, box.y1);
  view.z = clampZoom(view.z);
}

// pointAt converts a position on the map element, in CSS pixels, to world coordinates.
const pointAt = (x, y) => ({
  x: view.x + (x - map.clientWidth / 2) / worldSizePx(),
  y: view.y + (y - map.clientHeight / 2) / worldSizePx(),
});

// panBy moves the map's content by a distance in CSS pixels.
function panBy(dx, dy) {
  view.x -= dx / worldSizePx();
  view.y -= dy / worldSizePx();
}

// zoomAround sets the zoom. It also pans, so that the place under the position (x, y) stays there.
function zoomAround(z, x, y) {
  const before = pointAt(x, y);
  view.z = clampZoom(z);
  const after = pointAt(x, y);
  view.x += before.x - after.x;
  view.y += before.y - after.y;
}

// zoomBy animates a zoom by the given number of levels, around the position (x, y). The difference
// from the final zoom decays exponentially.
function zoomBy(levels, x = map.clientWidth / 2, y = map.clientHeight / 2) {
  const decayMs = 75;
  const finalZoom = clampZoom((targetZoom ?? view.z) + levels);
  const advance = (ms) => {
    const remaining = finalZoom - view.z;
    const step = remaining * (1 - Math.exp(-ms / decayMs));
    zoomAround(Math.abs(remaining) < 0.002 ? finalZoom : view.z + step, x, y);
    return view.z !== finalZoom;
  };
  startAnimation(advance, finalZoom);
}

// glide pans with inertia. The speed is in pixels per millisecond, and decays exponentially.
function glide(speedX, speedY) {
  const decayMs = 220;
  const minSpeed = 0.02;
  startAnimation((ms) => {
    const decay = Math.exp(-ms / decayMs);
    panBy(speedX * decayMs * (1 - decay), speedY * decayMs * (1 - decay));
    speedX *= decay;
    speedY *= decay;
    return Math.hypot(speedX, speedY) > minSpeed;
  });
}

// flightPath returns the path between two views that looks shortest to the user. Such a path zooms
// out, pans, and zooms back in. The views have the widths w0 and w1, and the given distance between
// their centers. The result has a function at(progress), where progress runs from 0 to 1. That
// function returns the share of the distance covered so far, and the view's width.
//
// The formulas and their symbols are from van Wijk and Nuij (2003), "Smooth and efficient zooming
// and panning".
function flightPath(w0, w1, distance) {
  const rho = 1.3; // a larger value zooms out farther
  if (distance < 1e-3 * Math.min(w0, w1)) {
    // The general formula divides by the distance, which is nearly 0 here. Zoom at a constant rate
    // instead.
    return {
      length: Math.abs(Math.log(w1 / w0)) / rho,
      at: (progress) => ({ share: progress, width: w0 * (w1 / w0) ** progress }),
    };
  }
  const b = (w, sign) =>
    (w1 ** 2 - w0 ** 2 + sign * rho ** 4 * distance ** 2) / (2 * w * rho ** 2 * distance);
  const r0 = -Math.asinh(b(w0, 1));
  const r1 = -Math.asinh(b(w1, -1));
  const length = (r1 - r0) / rho;
  const at = (progress) => {
    const r = rho * progress * length + r0;
    return {
      share: (w0 / (rho ** 2 * distance)) * (Math.cosh(r0) * Math.tanh(r) - Math.sinh(r0)),
      width: (w0 * Math.cosh(r0)) / Math.cosh(r),
    };
  };
  return { length, at };
}

// flyToBox animates the view until it shows a box. It does nothing if no dataset is loaded.
function flyToBox(box) {
  if (!dataset) return;
  const from = { ...view };
  const to = { ...boxCenter(box), z: clampZoom(zoomToFit(box)) };
  const widthAtZoom0 = map.clientWidth / tileSizePx; // the view's width in world coordinates
  const distance = Math.hypot(to.x - from.x, to.y - from.y);
  const path = flightPath(widthAtZoom0 / 2 ** from.z, widthAtZoom0 / 2 ** to.z, distance);
  const durationMs = clamp(path.length * 420, 250, 1_600);
  let elapsedMs = 0;
  startAnimation((ms) => {
    elapsedMs += ms;
    if (elapsedMs >= durationMs) {
      Object.assign(view, to);
      return false;
    }
    const progress = elapsedMs / durationMs;
    const eased = progress * progress * (3 - 2 * progress); // smoothstep
    const { share, width } = path.at(eased);
    view.x = from.x + (to.x - from.x) * share;
    view.y = from.y + (to.y - from.y) * share;
    view.z = Math.log2(widthAtZoom0 / width);
    return true;
  });
}

// flyToGeometry shows a GeoJSON Polygon or MultiPolygon with a margin around it.
function flyToGeometry({ type, coordinates }) {
  const points = coordinates.flat(type === 'Polygon' ? 1 : 2);
  // Keep all longitudes within 180° of the first, in case the shape crosses the antimeridian.
  const unwrap = (lon) => lon + 360 * Math.round((points[0][0] - lon) / 360);
  const { x0, y0, x1, y1 } = boundingBox(points.map(([lon, lat]) => [unwrap(lon), lat]));
  const marginX = (x1 - x0) * 0.3;
  const marginY = (y1 - y0) * 0.3;
  flyToBox({ x0: x0 - marginX, y0: y0 - marginY, x1: x1 + marginX, y1: y1 + marginY });
}

// flyToLocation puts the pin at a location, and shows 400 meters around it.
function flyToLocation({ lon, lat }) {
  pin = project(lon, lat);
  const { x, y } = pin;
  const radius = 400 / worldWidthMeters(y);
  flyToBox({ x0: x - radius, y0: y - radius, x1: x + radius, y1: y + radius });
}

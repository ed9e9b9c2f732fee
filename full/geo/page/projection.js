// Converts between degrees and world coordinates. World coordinates are Web Mercator, scaled so
// that x runs from 0 in the west to 1 in the east, and y from 0 in the north to 1 in the south.
// A point is { x, y }, and a box is { x0, y0, x1, y1 }.
'use strict';

const equatorMeters = 40_075_017;

// The seam is the x at which the world is cut to form the map's west edge. It is normally 0, the
// antimeridian. If the dataset crosses the antimeridian, the seam is moved and x runs from seamX to
// seamX + 1, so that the land stays in one piece.
let seamX = 0;

const clamp = (value, low, high) => Math.min(Math.max(value, low), high);

// wrapAtSeam moves an x that is west of the seam to the eastern end of the world.
const wrapAtSeam = (x) => (seamX && x < seamX ? x + 1 : x);

const project = (lon, lat) => ({
  x: wrapAtSeam(lon / 360 + 0.5),
  y: 0.5 - Math.asinh(Math.tan((clamp(lat, -85, 85) * Math.PI) / 180)) / (2 * Math.PI),
});

const unproject = ({ x, y }) => ({
  lon: (x > 1 ? x - 1.5 : x - 0.5) * 360,
  lat: (Math.atan(Math.sinh((0.5 - y) * 2 * Math.PI)) * 180) / Math.PI,
});

// worldWidthMeters returns the length of the circle of latitude at y.
const worldWidthMeters = (y) => equatorMeters / Math.cosh((0.5 - y) * 2 * Math.PI);

// boundingBox returns the box around a list of [lon, lat] pairs.
function boundingBox(lonLats) {
  const points = lonLats.map(([lon, lat]) => project(lon, lat));
  const xs = points.map((point) => point.x);
  const ys = points.map((point) => point.y);
  return { x0: Math.min(...xs), y0: Math.min(...ys), x1: Math.max(...xs), y1: Math.max(...ys) };
}

const boxCenter = ({ x0, y0, x1, y1 }) => ({ x: (x0 + x1) / 2, y: (y0 + y1) / 2 });

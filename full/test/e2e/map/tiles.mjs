// Reads geo's vector tiles with npm's @mapbox/vector-tile, as web maps do. At each neighborhood's
// label, a tile must contain that neighborhood and no other. It prints a JSON object with the number
// of points checked, and the errors.
//
//	node tiles.mjs <URL of geo>

import { VectorTile } from '@mapbox/vector-tile';
import { PbfReader } from 'pbf';

const base = process.argv[2];
const get = async (url) => {
  const response = await fetch(url);
  if (!response.ok) throw new Error(`${url}: ${response.status} ${await response.text()}`);
  return response;
};
const template = (await (await get(base + 'tiles.json')).json()).tiles[0];
const regions = (await (await get(base + 'regions?layer=neighbourhood&limit=1000')).json()).items;

// Returns the x and y of the Web Mercator tile that contains a point.
const tileOf = ({ lon, lat }, zoom) => {
  const phi = (lat * Math.PI) / 180;
  return [((lon + 180) / 360) * 2 ** zoom, ((1 - Math.asinh(Math.tan(phi)) / Math.PI) / 2) * 2 ** zoom].map(Math.floor);
};

const tileCache = new Map();
const fetchTile = async (z, x, y) => {
  const url = template.replace('{z}', z).replace('{x}', x).replace('{y}', y);
  if (!tileCache.has(url)) tileCache.set(url, new VectorTile(new PbfReader(new Uint8Array(await (await get(url)).arrayBuffer()))));
  return tileCache.get(url);
};

// Reports whether a ring contains a point, by the even-odd rule.
const surrounds = (ring, { lon, lat }) => {
  let odd = false;
  for (let i = 1; i < ring.length; i++) {
    const [[ax, ay], [bx, by]] = [ring[i - 1], ring[i]];
    if (ay > lat !== by > lat && lon < ((bx - ax) * (lat - ay)) / (by - ay) + ax) odd = !odd;
  }
  return odd;
};

// Returns the IDs of the neighborhoods that contain a point in a tile. The library distinguishes
// outer rings from holes by their winding order.
const regionsAt = (layer, [z, x, y], point) => {
  const ids = [];
  for (let i = 0; i < layer.length; i++) {
    const { geometry, properties } = layer.feature(i).toGeoJSON(x, y, z);
    const polygons = geometry.type === 'Polygon' ? [geometry.coordinates] : geometry.coordinates;
    for (const [shell, ...holes] of polygons) {
      if (surrounds(shell, point) && !holes.some((hole) => surrounds(hole, point))) ids.push(properties.id);
    }
  }
  return ids;
};

const wrong = [];
let places = 0;
for (const zoom of [9, 12, 15]) {
  for (const region of regions) {
    const zxy = [zoom, ...tileOf(region, zoom)];
    const ids = regionsAt((await fetchTile(...zxy)).layers.neighbourhood, zxy, region);
    places++;
    if (ids.join() !== region.id) wrong.push(`${zxy.join('/')} has ${ids.join() || 'nothing'} where ${region.id} is`);
  }
}
if (Object.keys((await fetchTile(9, 0, 0)).layers).length) wrong.push('a tile of open sea has layers');
console.log(JSON.stringify({ places, tiles: tileCache.size, wrong }));

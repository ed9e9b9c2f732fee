// Reads the vector tiles of a geo as web maps do, by npm's @mapbox/vector-tile: at the place of each neighbourhood's label there must be that one,
// and no other. The output is a JSON object: how many places were looked at, and what was wrong.
//
//	node tiles.mjs <address of geo>

import { VectorTile } from '@mapbox/vector-tile';
import { PbfReader } from 'pbf';

const base = process.argv[2];
const get = async (url) => {
  const answer = await fetch(url);
  if (!answer.ok) throw new Error(`${url}: ${answer.status} ${await answer.text()}`);
  return answer;
};
const template = (await (await get(base + 'tiles.json')).json()).tiles[0];
const regions = (await (await get(base + 'regions?layer=neighbourhood&limit=1000')).json()).items;

// Longitude and latitude in tiles of a zoom: Web Mercator.
const place = ({ lon, lat }, zoom) => {
  const phi = (lat * Math.PI) / 180;
  return [((lon + 180) / 360) * 2 ** zoom, ((1 - Math.asinh(Math.tan(phi)) / Math.PI) / 2) * 2 ** zoom].map(Math.floor);
};

const read = new Map();
const tile = async (z, x, y) => {
  const url = template.replace('{z}', z).replace('{x}', x).replace('{y}', y);
  if (!read.has(url)) read.set(url, new VectorTile(new PbfReader(new Uint8Array(await (await get(url)).arrayBuffer()))));
  return read.get(url);
};

// Whether a ring surrounds a point.
const surrounds = (ring, { lon, lat }) => {
  let odd = false;
  for (let i = 1; i < ring.length; i++) {
    const [[ax, ay], [bx, by]] = [ring[i - 1], ring[i]];
    if (ay > lat !== by > lat && lon < ((bx - ax) * (lat - ay)) / (by - ay) + ax) odd = !odd;
  }
  return odd;
};

// Which neighbourhoods a tile has at a point. The reader tells shells from holes by how they run.
const at = (layer, [z, x, y], point) => {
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
    const where = [zoom, ...place(region, zoom)];
    const ids = at((await tile(...where)).layers.neighbourhood, where, region);
    places++;
    if (ids.join() !== region.id) wrong.push(`${where.join('/')} has ${ids.join() || 'nothing'} where ${region.id} is`);
  }
}
if (Object.keys((await tile(9, 0, 0)).layers).length) wrong.push('there is something in the sea');
console.log(JSON.stringify({ places, tiles: read.size, wrong }));

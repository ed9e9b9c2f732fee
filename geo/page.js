'use strict';

const tileSize = 512; // px, of a tile at its own zoom
const extent = 4096; // units across a tile
const tilesMax = 300; // kept out of view
const imagesMax = 40; // of them that are painted
const paintMax = 8; // ms in a frame for painting what can wait
const restAfter = 120; // ms without movement until all is painted anew, for its zoom
const pageSize = 1_000; // regions fetched at once
const namesMax = 10_000; // of a layer within one region of the next
const pause = 120; // ms without a key until what is typed is looked for
const followEvery = 700; // ms between two looks at what is being built
const rowsMax = 200; // of a list in the panel
const runsMax = 10;
const changeMin = 0.005; // of a region's area

// What the page says in English and Korean. Numbers and dates are as the browser's language has them.
const words = {
  parts: ['Views', '화면'],
  places: ['Places', '장소'],
  data: ['Data', '데이터'],
  pageTitle: ['Map', '지도'],
  query: ['Place name', '장소 이름'],
  day: ['Date', '기준일'],
  thatDay: ['Show the map as of this date', '이 날짜 기준으로 지도 보기'],
  map: [
    'Map. Use the arrow keys to pan, plus and minus to zoom, Enter to select the center, and 0 to show the entire map.',
    '지도. 방향키로 이동하고, 더하기와 빼기 키로 확대하거나 축소할 수 있어요. Enter를 누르면 가운데 지점을 선택하고, 0을 누르면 전체 지도를 볼 수 있어요.',
  ],
  closer: ['Zoom in', '확대'],
  closerKey: ['Zoom in (+)', '확대 (+)'],
  farther: ['Zoom out', '축소'],
  fartherKey: ['Zoom out (−)', '축소 (−)'],
  all: ['Show all', '전체 보기'],
  allKey: ['Show all (0)', '전체 보기 (0)'],
  details: ['Details', '상세 정보'],
  close: ['Close', '닫기'],
  needToken: [
    'You need to log in. Open this page through the gateway, and log in there.',
    '로그인이 필요해요. 게이트웨이를 통해 이 페이지를 열고 로그인해 주세요.',
  ],
  tooEarly: [
    'There is no data for that date. The data starts on {0}.',
    '해당 날짜의 데이터가 없어요. {0}부터 볼 수 있어요.',
  ],
  noLand: ['There is no map data yet.', '아직 지도 데이터가 없어요.'],
  addSome: ['Add data', '데이터 추가'],
  nowhere: ['This point is not in any neighborhood.', '이 지점은 어느 동네에도 속하지 않아요.'],
  choose: [
    'Select a point on the map to see its neighborhood and the surrounding regions.',
    '지도에서 위치를 선택하면 해당 동네와 주변 지역을 볼 수 있어요.',
  ],
  asOn: ['As of {0}', '{0} 기준'],
  asToday: ['As of today', '오늘 기준'],
  version: ['version {0}', '버전 {0}'],
  every: ['Regions by {0}', '{0} 목록'],
  within: ['Subregions', '하위 지역'],
  area: ['Area', '면적'],
  unchanged: ['Valid', '유효 기간'],
  fromTo: ['{0} to {1}', '{0}부터 {1}까지'],
  since: ['since {0}', '{0}부터'],
  id: ['ID', 'ID'],
  toNext: ['To the {0} border', '{0} 경계까지'],
  onBorder: ['on the border', '경계 위'],
  howFar: ['Neighbor range', '이웃 범위'],
  nextTo: ['adjacent', '바로 옆'],
  stepsAway: ['within {0} steps', '{0}단계 이내'],
  neighbours: ['Neighbors', '이웃 지역'],
  steps: ['{0} steps', '{0}단계'],
  alone: ['This region has no neighbors.', '인접한 지역이 없어요.'],
  andMore: ['and {0} more', '외 {0}곳'],
  noPlace: ['No places found.', '검색 결과가 없어요.'],
  runs: ['Build history', '빌드 기록'],
  begin: [
    'There is no map data yet. Upload your own borders, or explore a sample country.',
    '아직 지도 데이터가 없어요. 경계 파일을 업로드하거나 샘플 지도를 둘러보세요.',
  ],
  makeUp: ['Create a sample country', '샘플 지도 만들기'],
  addFile: ['Upload a border file', '경계 파일 업로드'],
  noDay: ['Leave empty to start today', '비워 두면 오늘부터 적용돼요'],
  holdFrom: ['Start date', '적용 시작일'],
  seconds: ['{0} s', '{0}초'],
  building: ['Building: {0}', '빌드 중: {0}'],
  inForce: ['active', '적용 중'],
  toCome: ['upcoming', '적용 예정'],
  past: ['inactive', '미적용'],
  sure: ['Permanently delete {0}?', '{0} 데이터를 영구 삭제할까요?'],
  from: ['From {0}', '{0}부터'],
  regions: ['{0} regions', '지역 {0}곳'],
  show: ['Show', '보기'],
  report: ['Report', '보고서'],
  changes: ['Changes', '변경 사항'],
  force: ['Activate', '적용하기'],
  forceAnyway: ['Activate anyway', '그래도 적용하기'],
  back: ['Roll back', '되돌리기'],
  withdraw: ['Withdraw', '적용 해제'],
  delete: ['Delete', '삭제'],
  here: ['Show location', '위치 보기'],
  leftOut: ['dropped', '제외됨'],
  allRight: ['No problems were found.', '발견된 문제가 없어요.'],
  added: ['added', '추가됨'],
  removed: ['removed', '삭제됨'],
  renamed: ['renamed', '이름 변경'],
  recoded: ['new ID', 'ID 변경'],
  moved: ['new parent', '소속 변경'],
  reshaped: ['new borders', '경계 변경'],
  noneBefore: ['There is no earlier dataset.', '이전 데이터가 없어요.'],
  handed: [
    '{0} of the land was reassigned since {1}.',
    '{1} 이후 전체 면적의 {0}가 다른 지역으로 바뀌었어요.',
  ],
  shareOf: ['{0} of {1}', '{1}의 {0}'],
  shareTo: ['{0} to {1}', '{1}에 {0} 편입'],
  changed: ['{0} changed, {1} of the land', '{0}곳 변경, 전체 면적의 {1}'],
};
const t = translator(words);

// termOf says in Korean what the service calls layers, and the states and stages of its work; other names stay as they are.
const korean = {
  block: '블록',
  neighbourhood: '동네',
  district: '시군구',
  province: '시도',
  country: '나라',
  running: '진행 중',
  done: '완료',
  failed: '실패',
  refused: '보류',
  waiting: '대기',
  read: '읽기',
  join: '병합',
  arrange: '정리',
  divide: '영역 분할',
  simplify: '단순화',
  narrow: '블록 분할',
  check: '검사',
  store: '저장',
  activate: '적용',
};
const termOf = (name) => (ko && Object.hasOwn(korean, name) ? korean[name] : name);

fillMarkup(t);

const count = new Intl.NumberFormat(locale);
const percent = new Intl.NumberFormat(locale, { style: 'percent', maximumFractionDigits: 1 });
const clamp = (value, low, high) => Math.min(Math.max(value, low), high);
const rounded = (value) => count.format(Number(value.toPrecision(3)));
const metres = (m) => (m < 1_000 ? `${count.format(Math.round(m))} m` : `${rounded(m / 1_000)} km`);
const area = (km2) => `${rounded(km2)} km²`;
const today = () => new Date().toLocaleDateString('sv'); // here, written as 2026-01-31
const dayOf = (day) =>
  new Date(day).toLocaleDateString(locale, { dateStyle: 'medium', timeZone: 'UTC' });

const card = (...children) => make('div', { className: 'card' }, ...children);
const tools = (...children) => make('div', { className: 'tools' }, ...children);
const hint = (text) => make('p', { className: 'hint' }, text);

// ---- The API -------------------------------------------------------------------------------------------------------

// call makes a request; a problem becomes an error that says it.
async function call(method, path, options = {}) {
  const response = await sendRequest(method, path, { cache: 'no-cache', ...options });
  return requireOK(response, t('needToken'));
}

async function get(path, query = {}, signal = undefined) {
  const response = await call('GET', withQuery(path, query), { signal });
  return response.json();
}

// attempt shows what goes wrong.
async function attempt(work) {
  $('error').textContent = '';
  try {
    await work();
  } catch (error) {
    if (error.name !== 'AbortError') $('error').textContent = error.message;
  }
}

// ---- Vector tiles --------------------------------------------------------------------------------------------------

// decode reads a Mapbox Vector Tile 2.1: by layer and id, regions with a path in the tile's units. Where they are cut at the antimeridian no border
// is to be seen: what runs along an x of detours takes the x that stands there, which is out of view.
function decode(data, detours) {
  const layers = {};
  let at = 0;
  const varint = () => {
    for (let value = 0, unit = 1; ; unit *= 128) {
      const byte = data[at++];
      value += (byte & 127) * unit;
      if (byte < 128) return value;
    }
  };
  const message = (end, fields) => {
    // calls the function of each field's number with its value, or where that ends
    while (at < end) {
      const tag = varint(),
        type = tag & 7;
      const value = type === 0 ? varint() : type === 2 ? varint() + at : at + (type === 1 ? 8 : 4);
      fields[tag >> 3]?.(value);
      if (type !== 0) at = value;
    }
  };
  const text = (end) => new TextDecoder().decode(data.subarray(at, end));
  const numbers = (end) => {
    const all = [];
    while (at < end) all.push(varint());
    return all;
  };
  const step = () => {
    const n = varint();
    return n % 2 ? -(n + 1) / 2 : n / 2;
  };
  const trace = (end) => {
    const path = new Path2D();
    let first, lastX, lastY, away;
    const line = (x, y) => {
      const out = x === lastX && x in detours;
      if (out !== away) path.lineTo(out ? detours[x] : lastX, lastY);
      path.lineTo(out ? detours[x] : x, y);
      [lastX, lastY, away] = [x, y, out];
    };
    for (let x = 0, y = 0; at < end;) {
      const command = varint();
      if ((command & 7) === 7) (line(...first), path.closePath());
      else
        for (let n = command >> 3; n > 0; n--) {
          x += step();
          y += step();
          if ((command & 7) === 1)
            (path.moveTo(x, y), ([first, lastX, lastY, away] = [[x, y], x, y, false]));
          else line(x, y);
        }
    }
    return path;
  };
  message(data.length, {
    3: (layerEnd) => {
      const keys = [],
        values = [],
        regions = [];
      let name = '';
      message(layerEnd, {
        1: (end) => {
          name = text(end);
        },
        2: (end) => {
          const region = { number: 0, tags: [], path: null };
          message(end, {
            1: (id) => {
              region.number = id;
            },
            2: (e) => {
              region.tags = numbers(e);
            },
            4: (e) => {
              region.path = trace(e);
            },
          });
          regions.push(region);
        },
        3: (end) => {
          keys.push(text(end));
        },
        4: (end) => {
          let value;
          message(end, {
            1: (e) => {
              value = text(e);
            },
          });
          values.push(value);
        },
      });
      for (const region of regions)
        for (let i = 0; i < region.tags.length; i += 2)
          region[keys[region.tags[i]]] = values[region.tags[i + 1]];
      layers[name] = new Map(regions.map((region) => [region.id, region]));
    },
  });
  return layers;
}

// ---- The land ------------------------------------------------------------------------------------------------------

let land = null; // that of a day: at (nothing: today), version, shown (the version on the map), box, zoomMax, layers (the finest first)

// A point of the map is on the Mercator plane, from 0 to 1, to the east and to the south; a box is { x0, y0, x1, y1 }. A land across the antimeridian
// lies in one piece, as the plane is cut elsewhere: then it goes from there to there + 1.
let cut = 0;
const inOnePiece = (x) => (cut && x < cut ? x + 1 : x);
const pointOf = (lon, lat) => ({
  x: inOnePiece(lon / 360 + 0.5),
  y: 0.5 - Math.asinh(Math.tan((clamp(lat, -85, 85) * Math.PI) / 180)) / (2 * Math.PI),
});
const lonLatOf = ({ x, y }) => ({
  lon: (x > 1 ? x - 1.5 : x - 0.5) * 360,
  lat: (Math.atan(Math.sinh((0.5 - y) * 2 * Math.PI)) * 180) / Math.PI,
});
const metresAround = (y) => 40_075_017 / Math.cosh((0.5 - y) * 2 * Math.PI); // length of a parallel

function boxOf(lonLats) {
  const points = lonLats.map(([lon, lat]) => pointOf(lon, lat)),
    xs = points.map((p) => p.x),
    ys = points.map((p) => p.y);
  return { x0: Math.min(...xs), y0: Math.min(...ys), x1: Math.max(...xs), y1: Math.max(...ys) };
}

// styles are how layers look, from the coarsest to the finest: at which size of a usual region (px) its borders begin to be seen, their width
// and strength, and the letters of its names.
const styles = [
  { least: 9, width: 1.5, alpha: 0.6, weight: 700, letters: 17, face: 'display', ink: 'ink' },
  { least: 9, width: 1.2, alpha: 0.42, weight: 650, letters: 14, face: 'text', ink: 'ink' },
  { least: 14, width: 0.9, alpha: 0.28, weight: 500, letters: 12.5, face: 'text', ink: 'ink' },
  { least: 60, width: 0.8, alpha: 0.28, weight: 400, letters: 11.5, face: 'text', ink: 'soft' },
];

// loadLand fetches what the map wants to know of the land on a day. It stays null where there is none at all.
async function loadLand(at) {
  const { items, timeline } = await get('datasets'),
    present = items.find(({ active }) => active);
  if (!timeline.length || (!at && !present)) return;
  const { version } = (at ? timeline.findLast((e) => e.valid_from <= at) : present) ?? {};
  if (!version) throw new Error(t('tooEarly', dayOf(timeline[0].valid_from)));
  const names = items.find((set) => set.version === version).layers;
  const rankOf = (i) => Math.max(names.length, 3) - 1 - i; // 0 is the coarsest; a single layer looks like neighbourhoods
  const [about, ...layers] = await Promise.all([
    get('tiles.json', { at }),
    ...names.map((name, i) => describe(name, rankOf(i), at)),
  ]);
  const [west, south, east, north] = about.bounds,
    top = layers.at(-1);
  for (const layer of layers) layer.size = top.size * Math.sqrt(top.total / layer.total);
  const known = layers.flatMap((layer) => [...layer.names.values()].flat());
  for (const name of known) name.x %= 1; // where it is without a cut
  cut = 0;
  const box = boxOf([
    [west, south],
    [east, north],
  ]);
  if (box.x1 - box.x0 === 1 && known.length) rejoin(box, known);
  land = { at, version, shown: version, box, zoomMax: about.maxzoom, layers };
}

// rejoin cuts the plane where there is no land for the longest way, and not at the antimeridian. A land all around the Earth stays as it is.
function rejoin(box, names) {
  const xs = names.map(({ x }) => x).sort((a, b) => a - b),
    gaps = xs.map((x, i) => (xs[i + 1] ?? xs[0] + 1) - x);
  const widest = gaps.indexOf(Math.max(...gaps));
  if (gaps[widest] < 0.5) return;
  cut = (xs[widest] + gaps[widest] / 2) % 1;
  for (const name of names) name.x = inOnePiece(name.x);
  box.x0 = Math.min(...names.map(({ x, size }) => x - size));
  box.x1 = Math.max(...names.map(({ x, size }) => x + size));
}

// describe says how a layer looks: the size of a usual region, how many there are, and more. Its names are by the region of the next layer in
// which they lie, or all under '', if they are few.
async function describe(name, rank, at) {
  const { items, next } = await get('regions', { layer: name, at, limit: rank > 2 ? 1 : pageSize }),
    names = items.map(nameOf);
  const total = next
    ? (await get(`collections/${encodeURIComponent(name)}/items`, { datetime: at, limit: 1 }))
        .numberMatched
    : names.length;
  const size = Math.sqrt(names.reduce((sum, region) => sum + region.size ** 2, 0) / names.length);
  return {
    name,
    style: styles[Math.min(rank, 3)],
    size,
    total,
    colours: colour(items),
    complete: !next,
    names: new Map(next ? [] : [['', names]]),
  };
}

// colour gives neighbours different colours, as few as it can.
function colour(regions) {
  const colours = new Map();
  for (const { id, neighbors } of regions) {
    const taken = new Set(neighbors.map((other) => colours.get(other)));
    let free = 0;
    while (taken.has(free)) free++;
    colours.set(id, free);
  }
  return colours;
}

// nameOf is a region as the map writes it. Its size is the side of a square of the same area; seen goes from 0 to 1.
function nameOf({ layer, id, name, lon, lat, area_km2: km2 }) {
  const point = pointOf(lon, lat);
  return {
    layer,
    id,
    name,
    km2,
    ...point,
    size: (Math.sqrt(km2) * 1_000) / metresAround(point.y),
    width: 0,
    seen: 0,
  };
}

// loadNames fetches the names of a layer within one region of the next.
async function loadNames(layer, parent) {
  if (layer.names.has(parent)) return;
  const names = [],
    { at } = land;
  layer.names.set(parent, names);
  for (let cursor = ''; cursor !== undefined && names.length < namesMax;) {
    const page = await get('regions', {
      layer: layer.name,
      parent,
      at,
      cursor,
      limit: pageSize,
    }).catch(() => ({ items: [] }));
    names.push(...page.items.map(nameOf));
    cursor = page.next;
  }
  names.sort((a, b) => b.size - a.size);
  redraw();
}

// ---- Tiles ---------------------------------------------------------------------------------------------------------

const tiles = new Map(); // by address: { z, x, y, address, layers, image, theme, stop }; the last used one is the last

function tileAt(z, x, y) {
  const address = `tiles/${land.shown}/all/${z}/${x % 2 ** z}/${y}.mvt#${x}`; // beyond the antimeridian it is one from the other side
  const tile = tiles.get(address) ?? {
    z,
    x,
    y,
    address,
    layers: null,
    image: null,
    theme: null,
    stop: null,
  };
  tiles.delete(address);
  tiles.set(address, tile);
  return tile;
}

// tilesInView are those that show all of the view, from its middle outwards.
function tilesInView() {
  const z = clamp(Math.round(view.z), 0, land.zoomMax),
    n = 2 ** z,
    found = [];
  const [wide, high] = [map.clientWidth, map.clientHeight].map((px) => px / across() / 2);
  const index = (v, from = 0) =>
    clamp(Math.floor(v * n), Math.floor(from * n), Math.ceil((from + 1) * n) - 1);
  for (let y = index(view.y - high); y <= index(view.y + high); y++) {
    for (let x = index(view.x - wide, cut); x <= index(view.x + wide, cut); x++)
      found.push(tileAt(z, x, y));
  }
  const far = ({ x, y }) => Math.hypot((x + 0.5) / n - view.x, (y + 0.5) / n - view.y);
  return found.sort((a, b) => far(a) - far(b));
}

// tend loads what is in view, and forgets what nobody looked at for long.
function tend(inView) {
  const others = [...tiles.values()].reverse().filter((tile) => !inView.includes(tile));
  for (const tile of others) if (!tile.layers) tile.stop?.abort();
  for (const tile of others.slice(imagesMax)) tile.image = null;
  for (const tile of others.slice(tilesMax)) tiles.delete(tile.address);
  for (const tile of inView) if (!tile.stop) load(tile);
}

async function load(tile) {
  tile.stop = new AbortController();
  try {
    const answer = await call('GET', tile.address, { signal: tile.stop.signal, cache: 'default' });
    const n = 2 ** tile.z,
      column = tile.x % n,
      detours = {
        ...(column === 0 && { 0: -extent }),
        ...(column === n - 1 && { [extent]: 2 * extent }),
      };
    tile.layers = decode(new Uint8Array(await answer.arrayBuffer()), detours);
    redraw();
  } catch (error) {
    tiles.delete(tile.address); // it is tried again when the map is drawn again
    if (error.name !== 'AbortError') $('error').textContent = error.message;
  }
}

// paint draws a tile as large as it is shown.
function paint(tile, width, height) {
  const image = new OffscreenCanvas(width, height),
    g = image.getContext('2d', { alpha: false });
  const together = (regions) => {
    const all = new Path2D();
    for (const { path } of regions) all.addPath(path);
    return all;
  };
  const stroke = (path, colour, px, alpha = 1) => {
    Object.assign(g, {
      strokeStyle: colour,
      lineWidth: (px * ratio * extent) / width,
      globalAlpha: alpha,
    });
    g.stroke(path);
  };
  const layers = land.layers
    .map((layer) => ({ ...layer, regions: [...(tile.layers[layer.name]?.values() ?? [])] }))
    .filter(({ regions }) => regions.length);
  g.fillStyle = theme.sea;
  g.fillRect(0, 0, width, height);
  g.scale(width / extent, height / extent);
  g.lineJoin = 'round';
  if (layers.length) {
    const coast = together(layers.at(-1).regions);
    const { regions, colours } = layers.find(({ style }) => style === styles[1]) ?? layers.at(-1);
    stroke(coast, theme.shallow, 10);
    stroke(coast, theme.coast, 2);
    for (const [fill, alike] of Map.groupBy(
      regions,
      ({ id, number }) => (colours.get(id) ?? number) % theme.fills.length,
    )) {
      g.fillStyle = theme.fills[fill];
      g.fill(together(alike));
    }
  }
  for (const layer of layers) {
    const clear = clamp((sizeOf(layer) - 1) / 2, 0, 1);
    if (clear)
      stroke(together(layer.regions), theme.border, layer.style.width, layer.style.alpha * clear);
  }
  Object.assign(tile, { image, theme });
}

// ---- The view ------------------------------------------------------------------------------------------------------

const map = $('map'),
  pen = map.getContext('2d', { alpha: false });
const view = { x: 0.5, y: 0.5, z: 1 }; // the middle, and the zoom
let ratio = 1; // device pixels per px
let theme = {}; // colours and fonts
let marks = []; // regions that stand out: { layer, id, fill, alpha, line, width }
let hovered = null; // the region under the pointer, as a mark
let chosen = null; // the region that the panel tells of, as a name
let pin = null; // the point that was chosen
let frame = 0,
  drawnAt = 0,
  movedAt = 0; // the next frame, and when the last ones were

const across = () => tileSize * 2 ** view.z; // px of the whole plane
const sizeOf = (layer) => (layer.size * across()) / layer.style.least; // of a usual region; 1: its borders begin to be seen
const focus = () => land.layers.find((layer) => sizeOf(layer) > 3) ?? land.layers.at(-1); // the layer that one points at

function redraw() {
  frame ||= requestAnimationFrame(draw);
}

function readTheme() {
  const style = getComputedStyle(document.documentElement),
    value = (name) => style.getPropertyValue('--' + name).trim();
  const names =
    'sea shallow coast border halo near here ink soft accent added removed changed renamed text display';
  theme = Object.fromEntries(names.split(' ').map((name) => [name, value(name)]));
  theme.fills = [85, 145, 25, 305, 115, 350, 185, 55].map(
    (hue) => `oklch(${value('land')} ${hue})`,
  );
  redraw();
}

// draw shows the map as it is now, and goes on while something moves, fades, or is not as crisp as it can be.
function draw(now) {
  frame = 0;
  pen.fillStyle = theme.sea;
  pen.fillRect(0, 0, map.width, map.height);
  if (!land || !map.width) return;
  const passed = clamp(now - drawnAt, 0, 50);
  drawnAt = now;
  if (movement) {
    if (!movement(passed)) movement = aim = null;
    movedAt = now;
    stay();
  }
  const resting = now - movedAt > restAfter,
    plane = across() * ratio,
    inView = tilesInView();
  const left = Math.round(view.x * plane - map.width / 2),
    top = Math.round(view.y * plane - map.height / 2); // whole pixels, for crisp lines
  const spotOf = ({ z, x, y }) => {
    // left, top, width and height on the canvas; the next tile begins where this one ends
    const edge = (i) => Math.round((i / 2 ** z) * plane);
    return [edge(x) - left, edge(y) - top, edge(x + 1) - edge(x), edge(y + 1) - edge(y)];
  };
  tend(inView);
  const crisp = drawTiles(inView, spotOf, resting);
  drawMarks(inView, spotOf);
  const faded = drawNames(passed, left, top);
  if (pin) drawPin(pin.x * plane - left, pin.y * plane - top);
  showScale();
  if (!resting || !crisp || !faded) return redraw();
  keepView();
  for (const layer of land.layers)
    if (!layer.complete && sizeOf(layer) > 1.5) {
      for (const tile of inView)
        for (const { parent } of tile.layers?.[layer.name]?.values() ?? [])
          loadNames(layer, parent ?? '');
    }
}

// drawTiles shows tiles of other zooms until all in view are there. What was painted for another zoom is painted again, as time allows. It
// says whether nothing is left to do.
function drawTiles(inView, spotOf, resting) {
  const start = performance.now(),
    there = inView.filter((tile) => tile.layers);
  const others =
    there.length === inView.length
      ? []
      : [...tiles.values()].filter((tile) => tile.image && !inView.includes(tile));
  let crisp = true;
  for (const tile of others.sort((a, b) => a.z - b.z)) pen.drawImage(tile.image, ...spotOf(tile));
  for (const tile of there) {
    const [x, y, width, height] = spotOf(tile),
      { image } = tile;
    if (!image || image.width !== width || image.height !== height || tile.theme !== theme) {
      if (!image || (resting && performance.now() - start < paintMax)) paint(tile, width, height);
      else crisp = false;
    }
    pen.drawImage(tile.image, x, y, width, height);
  }
  return crisp;
}

// drawMarks shows regions that stand out, the larger they are the more by their borders alone.
function drawMarks(inView, spotOf) {
  const full = Object.fromEntries(
    land.layers.map((layer) => [layer.name, clamp(1.2 - (layer.size * across()) / 450, 0, 1)]),
  );
  for (const tile of inView) {
    const here = (hovered ? [...marks, hovered] : marks)
      .map((mark) => ({ ...mark, path: tile.layers?.[mark.layer]?.get(mark.id)?.path }))
      .filter(({ path }) => path);
    if (!here.length) continue;
    const [x, y, width, height] = spotOf(tile);
    pen.save();
    pen.beginPath();
    pen.rect(x, y, width, height);
    pen.clip();
    pen.setTransform(width / extent, 0, 0, height / extent, x, y);
    pen.lineJoin = 'round';
    for (const { path, layer, fill, alpha } of here) {
      Object.assign(pen, { fillStyle: theme[fill], globalAlpha: alpha * (full[layer] ?? 1) });
      pen.fill(path);
    }
    pen.globalAlpha = 1;
    for (const { path, line, width: px } of here) {
      Object.assign(pen, { strokeStyle: theme[line], lineWidth: (px * ratio * extent) / width });
      pen.stroke(path);
    }
    pen.restore();
  }
}

// drawNames writes names where there is room, that of the chosen region and those of large ones first, and lets them fade in and out. It
// says whether all have.
function drawNames(passed, left, top) {
  const plane = across() * ratio,
    margin = 90 * ratio,
    taken = [];
  let faded = true;
  const dress = ({ weight, letters, face, ink }) => {
    Object.assign(pen, {
      font: `${weight} ${letters * ratio}px ${theme[face]}`,
      fillStyle: theme[ink],
    });
  };
  const write = (name, letters, clear) => {
    // clear: the layer is seen well enough
    const x = Math.round(name.x * plane - left),
      y = Math.round(name.y * plane - top),
      size = name.size * across();
    if (x < -margin || y < -margin || x > map.width + margin || y > map.height + margin)
      return void (name.seen = 0);
    name.width ||= pen.measureText(name.name).width / ratio;
    const wide = (name.width / 2 + 9) * ratio,
      high = (letters / 2 + 6) * ratio;
    const room =
      (name === chosen ||
        (clear && name.id !== chosen?.id && size > 22 && size > 0.62 * name.width && size < 900)) &&
      !taken.some(
        (other) =>
          Math.abs(other.x - x) < other.wide + wide && Math.abs(other.y - y) < other.high + high,
      );
    if (room) taken.push({ x, y, wide, high });
    if (name.seen !== Number(room)) {
      name.seen = clamp(name.seen + (room ? passed : -passed) / 160, 0, 1);
      faded = false;
    }
    if (!name.seen) return;
    pen.globalAlpha = name.seen;
    pen.strokeText(name.name, x, y);
    pen.fillText(name.name, x, y);
  };
  Object.assign(pen, {
    textAlign: 'center',
    textBaseline: 'middle',
    lineJoin: 'round',
    strokeStyle: theme.halo,
    lineWidth: 3.5 * ratio,
  });
  if (chosen) (dress(styles[1]), write(chosen, styles[1].letters));
  for (const layer of land.layers.toReversed()) {
    dress(layer.style);
    for (const names of layer.names.values())
      for (const name of names) write(name, layer.style.letters, sizeOf(layer) > 1.5);
  }
  pen.globalAlpha = 1;
  return faded;
}

function drawPin(x, y) {
  pen.beginPath();
  pen.arc(x, y, 5.5 * ratio, 0, 2 * Math.PI);
  Object.assign(pen, { fillStyle: theme.accent, strokeStyle: theme.halo, lineWidth: 2.5 * ratio });
  pen.fill();
  pen.stroke();
}

function showScale() {
  const long = (100 * metresAround(view.y)) / across(),
    unit = 10 ** Math.floor(Math.log10(long)); // metres of 100 px
  const round = [5, 2, 1].find((n) => n * unit <= long) * unit;
  $('scale').style.width = `${Math.round((100 * round) / long)}px`;
  $('scale-text').textContent = metres(round);
}

// ---- Moving --------------------------------------------------------------------------------------------------------

const still = matchMedia('(prefers-reduced-motion: reduce)');
let movement = null; // changes the view by some ms, and is false at its end
let aim = null; // the zoom at the end of the movement, where that is what it is for
let whole = false; // everything is in view, and stays so when the window changes

function move(step, zoom = null) {
  if (still.matches) while (step(1_000)); // at once
  [movement, aim, whole] = [still.matches ? () => false : step, zoom, false];
  redraw();
}

// zoomFor is the zoom at which a box fits into the view.
const zoomFor = ({ x0, y0, x1, y1 }) =>
  Math.log2(
    Math.min((map.clientWidth * 0.88) / (x1 - x0), (map.clientHeight * 0.88) / (y1 - y0)) /
      tileSize,
  );
const zoomed = (z) => clamp(z, zoomFor(land.box) - 0.4, land.zoomMax + 1);

// stay keeps the land in view.
function stay() {
  const { x0, y0, x1, y1 } = land.box;
  if (whole) Object.assign(view, { x: (x0 + x1) / 2, y: (y0 + y1) / 2, z: zoomFor(land.box) });
  else
    Object.assign(view, { x: clamp(view.x, x0, x1), y: clamp(view.y, y0, y1), z: zoomed(view.z) });
}

const pointAt = (x, y) => ({
  x: view.x + (x - map.clientWidth / 2) / across(),
  y: view.y + (y - map.clientHeight / 2) / across(),
});

function pan(x, y) {
  view.x -= x / across();
  view.y -= y / across();
}

// zoomTo zooms around a place on the canvas.
function zoomTo(z, x, y) {
  const before = pointAt(x, y);
  view.z = zoomed(z);
  const after = pointAt(x, y);
  view.x += before.x - after.x;
  view.y += before.y - after.y;
}

function zoomBy(change, x = map.clientWidth / 2, y = map.clientHeight / 2) {
  const end = zoomed((aim ?? view.z) + change);
  move((ms) => {
    const rest = end - view.z;
    zoomTo(Math.abs(rest) < 0.002 ? end : view.z + rest * (1 - Math.exp(-ms / 75)), x, y);
    return view.z !== end;
  }, end);
}

// slide moves on at a speed in px/ms, slower and slower.
function slide(x, y) {
  const slowing = 220; // ms
  move((ms) => {
    const left = Math.exp(-ms / slowing);
    pan(x * slowing * (1 - left), y * slowing * (1 - left));
    [x, y] = [x * left, y * left];
    return Math.hypot(x, y) > 0.02;
  });
}

// fly goes to a box by the way that looks shortest: up, over, and down (van Wijk & Nuij 2003, "Smooth and efficient zooming and panning").
function fly(box) {
  const from = { ...view },
    to = { x: (box.x0 + box.x1) / 2, y: (box.y0 + box.y1) / 2, z: zoomed(zoomFor(box)) };
  const wide = map.clientWidth / tileSize,
    w0 = wide / 2 ** from.z,
    w1 = wide / 2 ** to.z; // widths of the view
  const d = Math.hypot(to.x - from.x, to.y - from.y),
    near = d < 1e-3 * Math.min(w0, w1),
    rho = 1.3;
  const turn = (w, sign) =>
    -Math.asinh((w1 ** 2 - w0 ** 2 + sign * rho ** 4 * d ** 2) / (2 * w * rho ** 2 * d));
  const r = near ? 0 : turn(w0, 1),
    length = near ? Math.abs(Math.log(w1 / w0)) / rho : (turn(w1, -1) - r) / rho;
  const duration = clamp(length * 420, 250, 1_600);
  let passed = 0;
  move((ms) => {
    passed = Math.min(passed + ms, duration);
    const t = passed / duration,
      eased = t * t * (3 - 2 * t),
      s = rho * eased * length + r;
    const share = near
      ? eased
      : (w0 / (rho ** 2 * d)) * (Math.cosh(r) * Math.tanh(s) - Math.sinh(r));
    const w = near ? w0 * (w1 / w0) ** eased : (w0 * Math.cosh(r)) / Math.cosh(s);
    Object.assign(
      view,
      t === 1
        ? to
        : {
            x: from.x + (to.x - from.x) * share,
            y: from.y + (to.y - from.y) * share,
            z: Math.log2(wide / w),
          },
    );
    return t < 1;
  });
}

// flyTo shows a shape of GeoJSON, and what is around it.
function flyTo({ type, coordinates }) {
  const points = coordinates.flat(type === 'Polygon' ? 1 : 2),
    near = (lon) => lon + 360 * Math.round((points[0][0] - lon) / 360); // also across 180°
  const { x0, y0, x1, y1 } = boxOf(points.map(([lon, lat]) => [near(lon), lat])),
    x = (x1 - x0) * 0.3,
    y = (y1 - y0) * 0.3;
  fly({ x0: x0 - x, y0: y0 - y, x1: x1 + x, y1: y1 + y });
}

function goTo({ lon, lat }) {
  const { x, y } = (pin = pointOf(lon, lat)),
    far = 400 / metresAround(y);
  fly({ x0: x - far, y0: y - far, x1: x + far, y1: y + far });
}

const fingers = new Map(); // pointers that are down: where
const dragMin = 4; // px; less is a click
let travelled = 0,
  speed = { x: 0, y: 0, at: 0 }; // of them, in px/ms

// grip is the middle of all fingers, and how far apart they are.
function grip() {
  const all = [...fingers.values()],
    [x, y] = ['x', 'y'].map(
      (axis) => all.reduce((sum, finger) => sum + finger[axis], 0) / all.length,
    );
  return { x, y, wide: all.length > 1 ? Math.hypot(all[0].x - x, all[0].y - y) : 1 };
}

map.onpointerdown = (event) => {
  map.setPointerCapture(event.pointerId);
  if (!fingers.size) [travelled, speed] = [0, { x: 0, y: 0, at: event.timeStamp }];
  fingers.set(event.pointerId, { x: event.offsetX, y: event.offsetY });
  movement = aim = null;
};

map.onpointermove = (event) => {
  if (!land) return;
  if (!fingers.has(event.pointerId))
    return void (event.pointerType === 'mouse' && hover(regionAt(event.offsetX, event.offsetY)));
  const before = grip();
  fingers.set(event.pointerId, { x: event.offsetX, y: event.offsetY });
  const after = grip(),
    x = after.x - before.x,
    y = after.y - before.y;
  travelled += Math.hypot(x, y) + Math.abs(after.wide - before.wide);
  if (travelled < dragMin) return;
  const ms = Math.max(event.timeStamp - speed.at, 1),
    fresh = Math.min(ms / 60, 1);
  speed = {
    x: speed.x * (1 - fresh) + (x / ms) * fresh,
    y: speed.y * (1 - fresh) + (y / ms) * fresh,
    at: event.timeStamp,
  };
  pan(x, y);
  zoomTo(view.z + Math.log2(after.wide / before.wide), after.x, after.y);
  move(() => false);
  map.classList.add('held');
};

map.onpointerup = map.onpointercancel = (event) => {
  fingers.delete(event.pointerId);
  if (fingers.size) return;
  map.classList.remove('held');
  if (land && travelled >= dragMin && event.timeStamp - speed.at < 50) slide(speed.x, speed.y);
};

map.onclick = (event) => {
  if (land && travelled < dragMin && event.detail < 2)
    choosePoint(pointAt(event.offsetX, event.offsetY));
};
map.ondblclick = (event) => {
  if (land) zoomBy(event.shiftKey ? -1 : 1, event.offsetX, event.offsetY);
};
map.onpointerleave = () => hover(null);

map.addEventListener(
  'wheel',
  (event) => {
    event.preventDefault();
    const px = event.deltaY * [1, 20, 400][event.deltaMode];
    if (land) zoomBy(clamp(-px / (event.ctrlKey ? 90 : 260), -1, 1), event.offsetX, event.offsetY);
  },
  { passive: false },
);

const keys = {
  ArrowLeft: () => slide(1.1, 0),
  ArrowRight: () => slide(-1.1, 0),
  ArrowUp: () => slide(0, 1.1),
  ArrowDown: () => slide(0, -1.1),
  '+': () => zoomBy(1),
  '=': () => zoomBy(1),
  '-': () => zoomBy(-1),
  0: () => fly(land.box),
  Enter: () => choosePoint({ x: view.x, y: view.y }),
  Escape: () => open({}),
};

map.onkeydown = (event) => {
  if (!land || !keys[event.key] || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  keys[event.key]();
};

for (const [id, key] of [
  ['closer', '+'],
  ['farther', '-'],
  ['whole', '0'],
])
  $(id).onclick = () => {
    if (land) keys[key]();
  };

// regionAt finds what is under the pointer, of the layer that one points at.
function regionAt(x, y) {
  const point = pointAt(x, y),
    layer = focus().name;
  for (const tile of tilesInView()) {
    const u = (point.x * 2 ** tile.z - tile.x) * extent,
      v = (point.y * 2 ** tile.z - tile.y) * extent;
    if (u < 0 || v < 0 || u >= extent || v >= extent) continue;
    for (const { id, name, path } of tile.layers?.[layer]?.values() ?? [])
      if (scratch.isPointInPath(path, u, v)) return { layer, id, name };
  }
  return null;
}
const scratch = new OffscreenCanvas(1, 1).getContext('2d');

function hover(region) {
  if (hovered?.id === region?.id && hovered?.layer === region?.layer) return;
  hovered = region && { ...region, fill: 'ink', alpha: 0.07, line: 'ink', width: 1.3 };
  map.classList.toggle('over', Boolean(region));
  $('under').textContent = region?.name ?? '';
  redraw();
}

// ---- What is asked -------------------------------------------------------------------------------------------------

let asked = {}; // as the address has it: layer, region (its id), at (a day; today is ''), part (data, or nothing)
let around = null; // what GET /lookup says of the pin
let showing = new AbortController();

function readAddress() {
  const address = new URLSearchParams(location.search);
  asked = Object.fromEntries(
    ['layer', 'region', 'at', 'part'].map((name) => [name, address.get(name) ?? '']),
  );
}

// ask changes what is asked, and the address with it.
function ask(change) {
  Object.assign(asked, change);
  const pairs = Object.entries(asked).filter(([, value]) => value),
    search = pairs.length ? '?' + new URLSearchParams(pairs) : '';
  if (search !== location.search)
    history.pushState(null, '', location.pathname + search + location.hash);
  return show();
}

// keepView writes the view into the address, for who comes back or gives it to somebody.
function keepView() {
  const { lon, lat } = lonLatOf(view),
    hash = whole ? '' : `#${view.z.toFixed(2)}/${lat.toFixed(5)}/${lon.toFixed(5)}`;
  if (hash !== location.hash)
    history.replaceState(null, '', location.pathname + location.search + hash);
}

// readView goes where the address says; without that, everything is in view.
function readView() {
  const [z, lat, lon] = location.hash.slice(1).split('/').map(Number);
  whole = !Number.isFinite(z + lat + lon);
  if (!whole) Object.assign(view, { z, ...pointOf(lon, lat) });
  stay();
}

// show brings the page in line with what is asked.
function show(moving = true) {
  showing.abort();
  const { signal } = (showing = new AbortController()),
    data = asked.part === 'data';
  [$('place').hidden, $('data').hidden] = [data, !data];
  [$('to-place').ariaPressed, $('to-data').ariaPressed] = [String(!data), String(data)];
  $('day').value = asked.at || today();
  return attempt(async () => {
    if (land?.at !== asked.at) {
      const first = !land;
      await loadLand(asked.at);
      if (signal.aborted) return;
      if (land) (first ? readView : stay)();
      redraw();
    }
    await (data ? showData() : showPlace(signal, moving));
  });
}

// ---- A place -------------------------------------------------------------------------------------------------------

let steps = 1; // how far away neighbours are shown

function choosePoint(point) {
  pin = point;
  redraw();
  return attempt(async () => {
    around = await get('lookup', { ...lonLatOf(point), at: asked.at });
    const { layer = '', id = '' } =
      around.regions.find((region) => region.layer === focus().name) ?? around.regions[0] ?? {};
    await ask({ layer, region: id, part: '' });
  });
}

// open shows a region that was chosen by name, or none.
async function open({ layer = '', id = '' }) {
  pin = around = null;
  await ask({ layer, region: id, part: '' });
  if (document.activeElement === document.body) $('place').querySelector('h2')?.focus(); // what had the focus is gone
}

async function showPlace(signal, moving) {
  const { layer, region: id, at } = asked,
    path = `regions/${encodeURIComponent(id)}`;
  [marks, chosen] = [[], null];
  redraw();
  if (!id) return showNothing();
  const [{ properties: p, geometry }, { items: near }] = await Promise.all([
    get(path, { layer, at, tolerance: 200 }, signal),
    get(path + '/neighbors', { layer, at, depth: steps }, signal),
  ]);
  const [lon, lat] = p.label,
    finer = land.layers[land.layers.findIndex(({ name }) => name === p.layer) - 1];
  const [there, within] = await Promise.all([
    around ?? get('lookup', { lon, lat, at }, signal),
    finer && get('regions', { layer: finer.name, parent: id, at, limit: pageSize }, signal),
  ]);
  chosen = nameOf({ ...p, lon, lat });
  marks = near.map((other) => ({
    layer: p.layer,
    id: other.id,
    fill: 'near',
    alpha: 0.9 / other.depth,
    line: 'accent',
    width: 0.5,
  }));
  marks.push({ layer: p.layer, id, fill: 'here', alpha: 0.9, line: 'accent', width: 2.6 });
  redraw();
  const inside = within?.items.length > 1 ? listOf(t('within'), within.items.map(nameOf)) : '';
  $('place').replaceChildren(cardOf(p, there), neighborsOf(p.layer, near), inside);
  $('panel').scrollTop = 0;
  if (!pin && moving) flyTo(geometry);
}

function showNothing() {
  if (!land)
    return $('place').replaceChildren(
      card(t('noLand'), tools(button(t('addSome'), () => ask({ part: 'data' }), 'main-button'))),
    );
  const { name, complete, names } = land.layers.at(-1),
    about = card(
      around ? t('nowhere') : t('choose'),
      hint(`${land.at ? t('asOn', dayOf(land.at)) : t('asToday')}, ${t('version', land.version)}`),
    );
  about.id = 'nothing';
  $('place').replaceChildren(
    about,
    complete ? listOf(t('every', termOf(name)), names.get('')) : '',
  );
}

const told = [
  'layer',
  'id',
  'name',
  'parent',
  'area_km2',
  'centroid',
  'label',
  'valid_from',
  'valid_to',
  'version',
]; // the rest is the source's

function cardOf(p, there) {
  const finest = around ? 0 : there.regions.findIndex(({ layer }) => layer === p.layer),
    toBorder = around?.border_m;
  const above = ({ layer, id, name }) =>
    Object.assign(
      button(name || id, () => ask({ layer, region: id })),
      { title: termOf(layer), ariaCurrent: layer === p.layer ? 'true' : null },
    );
  const facts = Object.entries({
    [t('area')]: area(p.area_km2),
    [t('unchanged')]: p.valid_to
      ? t('fromTo', dayOf(p.valid_from), dayOf(p.valid_to))
      : t('since', dayOf(p.valid_from)),
    [t('id')]: p.id,
    ...(Number.isFinite(toBorder) && {
      [t('toNext', termOf(there.regions[0].layer))]: around.on_border
        ? t('onBorder')
        : metres(toBorder),
    }),
    ...Object.fromEntries(
      Object.entries(p).filter(
        ([name, value]) => !told.includes(name) && typeof value !== 'object',
      ),
    ),
  });
  return card(
    hint(termOf(p.layer)),
    make('h2', { tabIndex: -1 }, p.name || p.id),
    tools(...there.regions.slice(finest).reverse().map(above)),
    make(
      'dl',
      {},
      ...facts.flatMap(([name, value]) => [make('dt', {}, name), make('dd', {}, String(value))]),
    ),
  );
}

function neighborsOf(layer, items) {
  const far = make(
    'select',
    {
      ariaLabel: t('howFar'),
      onchange: () => {
        steps = Number(far.value);
        show(false);
      },
    },
    ...[t('nextTo'), t('stepsAway', 2), t('stepsAway', 3)].map((text, i) =>
      make('option', { value: i + 1, selected: i + 1 === steps }, text),
    ),
  );
  return card(
    make('div', { className: 'heading' }, make('h3', {}, t('neighbours')), far),
    rows(items, ({ id, name, depth, border_m: border }) => ({
      text: name || id,
      small: depth > 1 ? t('steps', depth) : metres(border),
      mark: { layer, id, name },
      choose: () => open({ layer, id }),
    })),
    !items.length && hint(t('alone')),
  );
}

const listOf = (title, names) =>
  card(
    make('h3', {}, title),
    rows(names, (name) => ({
      text: name.name || name.id,
      small: area(name.km2),
      mark: name,
      choose: () => open(name),
    })),
  );

// rows is a list of which each item can be chosen. While one is pointed at, the map shows where it is.
function rows(items, show) {
  return make(
    'ul',
    { className: 'rows' },
    ...items.slice(0, rowsMax).map((item) => {
      const { text, small = '', className = '', detail, mark = null, choose } = show(item),
        row = button('', choose);
      row.append(
        make('span', {}, text, detail && make('small', { className: 'detail' }, detail)),
        make('small', { className }, small),
      );
      row.onpointerenter = row.onfocus = () => hover(mark);
      row.onpointerleave = row.onblur = () => hover(null);
      return make('li', {}, row);
    }),
    items.length > rowsMax && hint(t('andMore', count.format(items.length - rowsMax))),
  );
}

// ---- Looking for a name --------------------------------------------------------------------------------------------

let typed = 0; // the timer until a search
let suggesting = new AbortController();

async function suggest() {
  suggesting.abort();
  const { signal } = (suggesting = new AbortController()),
    q = $('query').value.trim();
  if (!land || !q) return void ($('suggestions').hidden = true);
  const pages = await Promise.all(
    land.layers.map(({ name: layer }) =>
      get('regions', { q, layer, at: asked.at, limit: 6 }, signal),
    ),
  );
  const found = pages
    .reverse()
    .flatMap(({ items }) => items)
    .slice(0, 12);
  $('suggestions').replaceChildren(
    found.length ? '' : hint(t('noPlace')),
    rows(found, (region) => ({
      text: region.name || region.id,
      small: region.parent?.name || termOf(region.layer),
      mark: region,
      choose: () => open(region),
    })),
  );
  $('suggestions').hidden = false;
}

$('query').oninput = () => {
  clearTimeout(typed);
  typed = setTimeout(() => attempt(suggest), pause);
};
$('ask').onsubmit = (event) => {
  event.preventDefault();
  clearTimeout(typed);
  attempt(async () => {
    await suggest();
    $('suggestions').querySelector('button')?.click();
  });
};
$('suggestions').onmousedown = (event) => event.preventDefault(); // the field keeps the focus
$('suggestions').onclick = () => {
  clearTimeout(typed); // a pending search would open the list again
  suggesting.abort();
  $('suggestions').hidden = true;
};
$('ask').addEventListener('focusout', (event) => {
  if (!$('ask').contains(event.relatedTarget)) $('suggestions').hidden = true;
});
$('day').onchange = () => ask({ at: $('day').value === today() ? '' : $('day').value });

// ---- Data sets -----------------------------------------------------------------------------------------------------

let following = 0; // the timer until another look at what is being built
let unfolded = {}; // what is shown of a data set: version, and part, the function that makes it
let refused = ''; // the version that was not put into force, as it changes too much

async function showData() {
  clearTimeout(following);
  const sets = await get('datasets'),
    running = sets.runs.find(({ state }) => state === 'running');
  if (!land && sets.items.some(({ active }) => active)) return show();
  if (land) land.shown = land.version;
  [marks, chosen] = [[], null];
  const details = await unfolded.part?.(unfolded.version, sets);
  redraw();
  $('data').replaceChildren(
    running ? progressOf(running) : offer(!sets.items.length),
    ...sets.items.map((set) => setOf(set, sets, set.version === unfolded.version && details)),
    sets.runs.length
      ? card(make('h3', {}, t('runs')), ...sets.runs.slice(0, runsMax).map(runOf))
      : '',
  );
  if (running) following = setTimeout(follow, followEvery, running.id);
}

// follow shows how far a data set is, until it is built.
const follow = (id) =>
  attempt(async () => {
    const run = await get('runs/' + id);
    if (run.state !== 'running') return asked.part === 'data' && showData();
    $('data').firstElementChild.replaceWith(progressOf(run));
    following = setTimeout(follow, followEvery, id);
  });

// change does something to the data sets, and shows what is in force then.
async function change(path, options, method = 'POST') {
  await call(method, path, options);
  if (land) land.at = null; // it is asked again
  await show();
}

// offer takes a file, or makes something up where there is nothing yet.
function offer(first) {
  const day = make('input', { type: 'date' });
  const send = ([file]) =>
    attempt(() => {
      const query = new URLSearchParams({ source: file.name });
      if (day.value) query.set('valid_from', day.value);
      return change('datasets?' + query, { body: file, signal: null });
    });
  const files = make('input', { type: 'file', hidden: true, onchange: () => send(files.files) });
  return card(
    first && t('begin'),
    tools(
      first && button(t('makeUp'), () => attempt(() => change('demo')), 'main-button'),
      button(t('addFile'), () => files.click()),
      files,
    ),
    make('label', { className: 'hint', title: t('noDay') }, t('holdFrom') + ' ', day),
  );
}

const stagesOf = ({ stages }) =>
  (stages ?? [])
    .map(({ name, ms }) => `${termOf(name)} ${t('seconds', (ms / 1_000).toFixed(1))}`)
    .join(' · ');

const progressOf = (run) =>
  card(
    make('h3', { role: 'status' }, t('building', termOf(run.stage))),
    make('progress', { value: run.share, ariaLabel: termOf(run.stage) }),
    hint(stagesOf(run)),
  );

const runOf = (run) =>
  make(
    'div',
    {},
    run.options.source ? `${run.options.source}: ` : '',
    termOf(run.state),
    ', ',
    new Date(run.started_at).toLocaleString(locale, { dateStyle: 'medium', timeStyle: 'short' }),
    hint(run.error || stagesOf(run)),
  );

function setOf(
  { version, valid_from: from, active, undo, regions, layers, bytes, run },
  { timeline, runs },
  details,
) {
  const path = `datasets/${version}/`,
    holds = timeline.some((entry) => entry.version === version);
  const source = runs.find(({ id }) => id === run)?.options.source;
  const when = t(active ? 'inForce' : from > today() ? 'toCome' : 'past');
  const unfold = (text, part) => {
    const open = unfolded.version === version && unfolded.part === part;
    return Object.assign(
      button(text, () => {
        unfolded = open ? {} : { version, part };
        attempt(showData);
      }),
      { ariaExpanded: String(open) },
    );
  };
  const activate = () =>
    attempt(async () => {
      const body = JSON.stringify({ force: refused === version });
      refused = '';
      await change(path + 'activate', {
        headers: { 'Content-Type': 'application/json' },
        body,
      }).catch(async (error) => {
        if (error.code === 'too-many-changes') refused = version;
        await showData();
        throw error;
      });
    });
  const remove = () => {
    if (!confirm(t('sure', source || version))) return;
    unfolded = {}; // perhaps it was this one
    attempt(() => change('datasets/' + version, {}, 'DELETE'));
  };
  return card(
    make(
      'div',
      { className: 'heading' },
      make('b', {}, t('from', dayOf(from))),
      holds && make('span', { className: 'badge' }, when),
    ),
    source && hint(source),
    hint(`${t('regions', count.format(regions))}, ${(bytes / 1e6).toFixed(1)} MB, ${version}`),
    hint(layers.map(termOf).join(', ')),
    tools(
      holds &&
        land?.version !== version &&
        button(t('show'), () => ask({ at: active ? '' : from })),
      unfold(t('report'), reportOf),
      unfold(t('changes'), changesOf),
      !holds && button(t(refused === version ? 'forceAnyway' : 'force'), activate),
      holds && undo && button(t('back'), () => attempt(() => change(path + 'rollback'))),
      holds &&
        !undo &&
        timeline.length > 1 &&
        button(t('withdraw'), () => attempt(() => change(path + 'withdraw'))),
      !holds && button(t('delete'), remove),
    ),
    details,
  );
}

// reportOf tells what was wrong with a source, and where, and shows how neighbourhoods were divided.
async function reportOf(version) {
  const path = `datasets/${version}/`,
    { counts, findings, pictures } = await get(path + 'report');
  const picture = (name) => {
    const src = path + 'pictures/' + encodeURIComponent(name),
      small = button('', () => enlarge(src, name));
    small.append(make('img', { src, alt: '' }), name);
    return small;
  };
  const list = (kind) =>
    rows(
      findings.filter((finding) => finding.kind === kind),
      (finding) => ({
        text: finding.feature || t('here'),
        small: finding.refused ? t('leftOut') : '',
        detail: finding.detail,
        choose: () => goTo(finding),
      }),
    );
  return make(
    'div',
    {},
    make('div', { className: 'pictures' }, ...pictures.map(picture)),
    ...Object.entries(counts).map(([kind, n]) =>
      make(
        'details',
        {},
        make('summary', {}, `${kind} `, make('small', {}, count.format(n))),
        list(kind),
      ),
    ),
    Object.keys(counts).length === 0 && hint(t('allRight')),
  );
}

function enlarge(src, name) {
  Object.assign($('picture').querySelector('img'), { src, alt: name });
  $('picture').querySelector('h2').textContent = name;
  $('picture').showModal();
}

const kinds = {
  // of changes: a word, and a colour
  added: [t('added'), 'added'],
  removed: [t('removed'), 'removed'],
  renamed: [t('renamed'), 'renamed'],
  recoded: [t('recoded'), 'renamed'],
  moved: [t('moved'), 'changed'],
  reshaped: [t('reshaped'), 'changed'],
};

// changesOf shows what changed from the data set before, also on the map.
async function changesOf(version, { items, timeline }) {
  const { valid_from: from } = items.find((set) => set.version === version);
  const before = timeline.findLast(
    (entry) => entry.version !== version && entry.valid_from <= from,
  );
  if (!before) return hint(t('noneBefore'));
  const { changed, layers } = await get(`datasets/${version}/diff`, { from: before.version });
  land.shown = version;
  const parts = layers.map((layer) => changesIn(layer, before.valid_from)),
    usual = layers.findIndex(({ layer }) => layer === 'neighbourhood');
  parts[Math.max(usual, 0)].open = true;
  return make(
    'div',
    {},
    hint(t('handed', percent.format(changed), dayOf(before.valid_from))),
    ...parts,
  );
}

// changesIn lists those in one layer since a day, but for borders that hardly moved.
function changesIn({ layer, changed, crosswalk, ...lists }, since) {
  const matters = ({ before_metres2: before = 0, after_metres2: after = 1 }) =>
    Math.abs(after - before) > changeMin * before;
  const all = Object.entries(kinds).flatMap(([kind, [word, colour]]) =>
    lists[kind].filter(matters).map((region) => ({ ...region, kind, word, colour })),
  );
  const shares = ({ id, kind }) =>
    crosswalk
      .filter(
        ({ from, to, share }) =>
          from && to && share > changeMin && id === (kind === 'added' ? to : from),
      )
      .sort((a, b) => b.metres2 - a.metres2);
  const detail = (region) =>
    region.from
      ? `${region.from} → ${region.to}`
      : region.kind === 'reshaped'
        ? `${area(region.before_metres2 / 1e6)} → ${area(region.after_metres2 / 1e6)}`
        : shares(region)
            .map(({ from, to, share }) =>
              region.kind === 'added'
                ? t('shareOf', percent.format(share), from)
                : t('shareTo', percent.format(share), to),
            )
            .join(', ');
  const mark = ({ id, name, colour }) => ({
    layer,
    id,
    name,
    fill: colour,
    alpha: 0.9,
    line: 'ink',
    width: 0.8,
  });
  const visit = async (region) => {
    // it is looked up where it was before, as the new land may not be in force
    const id =
      region.kind === 'added'
        ? shares(region)[0]?.from
        : region.kind === 'recoded'
          ? region.from
          : region.id;
    if (id)
      flyTo(
        (await get(`regions/${encodeURIComponent(id)}`, { layer, at: since, tolerance: 200 }))
          .geometry,
      );
  };
  const part = make(
    'details',
    {
      name: 'layer',
      ontoggle: () => {
        if (part.open) ((marks = all.map(mark)), redraw());
      },
    },
    make(
      'summary',
      {},
      `${termOf(layer)} `,
      make('small', {}, t('changed', count.format(all.length), percent.format(changed))),
    ),
    rows(all, (region) => ({
      text: region.name || region.id,
      small: region.word,
      className: region.colour,
      detail: detail(region),
      mark: mark(region),
      choose: () => attempt(() => visit(region)),
    })),
  );
  return part;
}

// ---- The start -----------------------------------------------------------------------------------------------------

$('to-place').onclick = () => ask({ part: '' });
$('to-data').onclick = () => ask({ part: 'data' });
matchMedia('(prefers-color-scheme: dark)').onchange = readTheme;
addEventListener('popstate', () => {
  readAddress();
  pin = around = null;
  show();
});

// The key / goes to the search, and arrows go from there, and through every list.
addEventListener('keydown', (event) => {
  if (event.isComposing || event.ctrlKey || event.metaKey || event.altKey) return;
  const all = [
      ...(event.target.closest('#ask, .rows')?.querySelectorAll('#query, .rows button') ?? []),
    ],
    at = all.indexOf(event.target);
  const to =
    event.key === '/' && !event.target.closest('input')
      ? $('query')
      : at >= 0 && all[at + { ArrowDown: 1, ArrowUp: -1 }[event.key]];
  if (!to) return;
  event.preventDefault();
  to.focus();
});

new ResizeObserver(() => {
  ratio = devicePixelRatio;
  [map.width, map.height] = [map.clientWidth, map.clientHeight].map((px) => Math.round(px * ratio));
  movedAt = performance.now();
  if (land) stay();
  draw(movedAt); // now, as the canvas is empty
}).observe(map);

attempt(async () => {
  readTheme();
  readAddress();
  await get('whoami'); // first, because it redirects a user who must log in
  await show(!location.hash);
});

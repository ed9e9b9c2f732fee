// Photos, the drawings that stand in for them in the demo data, and icons.
'use strict';

// makeSVG is like make, for SVG elements.
function makeSVG(tag, attributes, ...children) {
  const node = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
  node.append(...children);
  return node;
}

function lineIcon(d) {
  const attributes = { viewBox: '0 0 24 24', class: 'line', 'aria-hidden': 'true' };
  return makeSVG('svg', attributes, makeSVG('path', { d }));
}

// ring returns the SVG path of a circle with the center x, y and the radius r.
const ring = (x, y, r) => `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0z`;

// The SVG paths of the drawings, in a square of 100 units. A closed subpath is filled, and covers
// the subpaths before it.
const shapes = {
  bike:
    ring(27, 62, 15) +
    ring(73, 62, 15) +
    'M27 62 42 40H65L73 62M42 40 52 62H27M52 62 65 40M35 33h11M42 40l-2-7M65 40l-4-12h9',
  chair: 'M37 44v10M63 44v10M34 60l-3 23M66 60l3 23M33 72h34M35 18h30v26H35zM29 53h42v8H29z',
  table: 'M26 42l-4 34M74 42l4 34M27 42h46v12H27zM16 34h68v8H16zM46 48h8',
  lamp: 'M50 48v26M58 48v10M31 48 40 20h20l9 28zM37 80q0-7 13-7t13 7z',
  sofa:
    'M27 71v6M73 71v6M27 60V37a8 8 0 0 1 8-8h30a8 8 0 0 1 8 8v23zM50 29v30' +
    'M18 52a6 6 0 0 1 12 0v7h40v-7a6 6 0 0 1 12 0v19H18z',
  book: 'M50 31q-14-9-30-4v44q16-5 30 4q14-9 30-4V27q-16-5-30 4zM50 31v44M28 39q8-1 14 2M28 49q8-1 14 2',
  phone:
    'M38 18h24a5 5 0 0 1 5 5v54a5 5 0 0 1-5 5H38a5 5 0 0 1-5-5V23a5 5 0 0 1 5-5zM46 25h8M44 75h12',
  laptop: 'M25 28h50v35H25zM25 63h50l9 10H16zM45 68h10',
  headphones:
    'M26 56v-8a24 24 0 0 1 48 0v8M34 52v24h-5a8 12 0 0 1 0-24zM66 52v24h5a8 12 0 0 0 0-24z',
  camera: 'M20 36h15l5-8h20l5 8h15v37H20z' + ring(50, 54, 12) + ring(50, 54, 6) + 'M70 43h3',
  plant: 'M50 62V41M36 62h28l-4 20H40zM50 52q-21 0-21-21q21 0 21 21zM50 41q0-21 20-21q0 21-20 21z',
  cactus:
    'M43 51h-4q-8 0-8-8v-7M57 44h4q8 0 8-8v-7M42 62V27a8 8 0 0 1 16 0v35z' +
    'M36 62h28l-4 20H40zM50 29v25',
  shoe: 'M20 37v24h61q0-11-18-13q-11-2-17-15q-12 10-26 4zM20 61h61v7H20zM48 47l5-5M55 51l5-4',
  boot: 'M32 22h24v30q2 7 12 9q8 2 8 11H32zM32 72h44v7H32zM32 31h24',
  toy:
    'M62 46V33h8v13zM24 64V32h20v13h32v19zM20 32h28M30 39h8v8h-8z' +
    ring(36, 67, 8) +
    ring(64, 67, 8),
  bear:
    ring(31, 32, 9) +
    ring(69, 32, 9) +
    ring(50, 52, 25) +
    ring(50, 61, 10) +
    'M40 46v1M60 46v1M47 58h6M50 58v6',
  cup: 'M29 38h35v26a12 12 0 0 1-12 12H41a12 12 0 0 1-12-12zM64 45h5a8 8 0 0 1 0 17h-5M41 30v-8M52 30v-8',
  teapot:
    ring(50, 31, 3) +
    'M69 46q14-4 13 8t-13 12M33 66 17 43h8l8 8zM39 41h22q21 17 4 33H35q-17-16 4-33z' +
    'M39 41q11-13 22 0z',
  coat: 'M40 22h20l14 8 8 34-9 2-7-22v36H34V44l-7 22-9-2 8-34zM40 22 50 34 60 22M50 34v46M39 64h5M56 64h5',
  backpack:
    'M43 28v-7h14v7M29 44q0-17 21-17t21 17v30q0 6-6 6H35q-6 0-6-6zM37 56h26v16H37zM37 62h26M39 42h22',
  ball: ring(50, 50, 27) + 'M50 23v54M23 50h54M31 31q18 19 0 38M69 31q-18 19 0 38',
  tent: 'M50 28 84 74H16zM50 48 62 74H38zM45 21l5 7 5-7M50 28v20',
  guitar:
    'M50 41c-14 0-14 10-10 16c-12 10-8 28 10 28s22-18 10-28c4-6 4-16-10-16z' +
    'M47 22h6v32h-6zM45 13h10v11H45z' +
    ring(50, 60, 5) +
    'M44 74h12',
  clock: ring(50, 50, 28) + 'M50 35v15l10 7M50 26v2M50 72v2M26 50h2M72 50h2',
};
const cameraShape = 'M36 44h6l3-5h10l3 5h6v18H36z' + ring(50, 53, 5);

function drawing(d) {
  const part = (d) => makeSVG('path', { d, class: d.endsWith('z') ? 'solid' : '' });
  const parts = d.split(/(?=M)/).map(part);
  return makeSVG('svg', { viewBox: '0 0 100 100', 'aria-hidden': 'true' }, ...parts);
}

// picture returns an element for a photo, which is either a path in the photos service (shown at
// the given width) or "drawn:SHAPE/HUE". It shows a camera icon if there is no photo, or if the
// photo cannot be loaded.
function picture(photo, width, alt = '') {
  if (!photo) return make('span', { className: 'picture missing' }, drawing(cameraShape));
  const box = make('span', { className: 'picture' });
  const [, shape, hue] = /^drawn:(\w+)\/(\d+)$/.exec(photo) ?? [];
  if (shape) {
    box.style.background = `hsl(${hue} 42% 86%)`;
    box.style.color = `hsl(${hue} 45% 24%)`;
    box.style.setProperty('--tint', `hsl(${hue} 58% 70%)`);
    box.append(drawing(Object.hasOwn(shapes, shape) ? shapes[shape] : cameraShape));
  } else {
    const onerror = () => box.replaceWith(picture());
    box.append(make('img', { loading: 'lazy', src: `${photo}/${width}`, alt, onerror }));
  }
  return box;
}

// gallery shows a listing's photos in a strip that scrolls. If there are several, it has a
// thumbnail for each.
function gallery({ photos }) {
  const label = (i) => t('photoNumber', i + 1, photos.length);
  const pictures = photos.map((photo, i) => picture(photo, 1200, label(i)));
  const strip = make('div', { className: 'photos' }, photos.length > 0 ? pictures : picture());
  if (photos.length < 2) return strip;

  const thumbnails = photos.map((photo, i) => {
    const thumbnail = button(picture(photo, 320), () => strip.scrollTo(i * strip.clientWidth, 0));
    thumbnail.ariaLabel = label(i);
    thumbnail.dataset.key = `photo-${i}`;
    return thumbnail;
  });
  const markCurrent = (current) => {
    thumbnails.forEach((thumbnail, i) => (thumbnail.ariaCurrent = String(i === current)));
  };
  markCurrent(0);
  Object.assign(strip, { tabIndex: 0, role: 'group', ariaLabel: t('photos') });
  strip.onscroll = () => markCurrent(Math.round(strip.scrollLeft / strip.clientWidth));
  return make('div', {}, strip, make('div', { className: 'thumbnails' }, thumbnails));
}

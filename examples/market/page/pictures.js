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

const ring = (x, y, r) => `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`;

// The paths of the drawings, in a square of 100 units.
const shapes = {
  bike:
    ring(28, 62, 15) +
    ring(72, 62, 15) +
    'M28 62 42 40H64L72 62M42 40 53 62H28M53 62 64 40M37 34h10M42 40l-2-6M64 40l-4-11h9',
  chair: 'M34 18v64M34 50h30v32M34 26h6v16h-6',
  lamp: 'M34 48 42 22h16l8 26zM50 48v28M38 78h24',
  sofa:
    'M28 46V36a8 8 0 0 1 8-8h28a8 8 0 0 1 8 8v10' +
    'M20 52a6 6 0 0 1 12 0v7h36v-7a6 6 0 0 1 12 0v19H20zM27 71v7M73 71v7',
  book: 'M50 30q-12-8-26-4v46q14-4 26 4q12-8 26-4V26q-14-4-26 4zv46',
  phone: 'M38 18h24a5 5 0 0 1 5 5v54a5 5 0 0 1-5 5H38a5 5 0 0 1-5-5V23a5 5 0 0 1 5-5zM46 74h8',
  plant: 'M37 62h26l-4 20H41zM50 62V34M50 50q-20 0-20-20q20 0 20 20M50 42q0-18 18-18q0 18-18 18',
  shoe: 'M24 40v26h54q0-12-16-14q-10-2-16-14q-10 8-22 2zM24 73h54M50 48l6-5M56 52l6-5',
  toy: 'M26 62V32h18v30M44 44h28v18H26M60 44V33' + ring(36, 70, 7) + ring(62, 70, 7),
  cup: 'M30 36h34v24a12 12 0 0 1-12 12H42a12 12 0 0 1-12-12zM64 42h5a8 8 0 0 1 0 16h-5M41 28v-8M53 28v-8',
  coat: 'M40 22 50 32 60 22 76 32 71 52 64 48v32H36V48l-7 4-5-20zM50 32v48',
  ball: ring(50, 50, 27) + 'M50 23v54M23 50h54M31 31q18 19 0 38M69 31q-18 19 0 38',
};
const cameraShape = 'M36 44h6l3-5h10l3 5h6v18H36z' + ring(50, 53, 5);

function drawing(d) {
  return makeSVG('svg', { viewBox: '0 0 100 100', 'aria-hidden': 'true' }, makeSVG('path', { d }));
}

// picture shows a path in the photos service at the given width, or "drawn:SHAPE/HUE". It shows a
// camera if there is no photo, or if the photo cannot be loaded.
function picture(photo, width, alt = '') {
  if (!photo) return make('span', { className: 'picture missing' }, drawing(cameraShape));
  const box = make('span', { className: 'picture' });
  const [, shape, hue] = /^drawn:(\w+)\/(\d+)$/.exec(photo) ?? [];
  if (shape) {
    box.style.background = `hsl(${hue} 45% 82%)`;
    box.style.color = `hsl(${hue} 45% 26%)`;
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

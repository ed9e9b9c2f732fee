'use strict';

// This script adds controls to the message diagram. It zooms, filters the messages by node and
// type, and highlights the causes and effects of a message. Every element of a message has its ID
// in data-m, and the message's arrow has the other data attributes. See drawArrow in arrows.go.

// These sizes must match those in messages.go.
const firstRowY = 50;
const rowHeight = 20;
const gutter = 60;
const labelCharWidth = 6;
const rowsPerHeading = 50;
const rowsPerTimeLabel = 5;

const svg = document.querySelector('svg');
const control = (id) => document.getElementById(id);
const rowTimes = svg.querySelector('.rows').dataset.times.split(' ');
const width = svg.viewBox.baseVal.width;
const height = svg.viewBox.baseVal.height;
const arrows = [...svg.querySelectorAll('g[data-m]')].map((arrow) => ({
  ...arrow.dataset,
  title: arrow.querySelector('title').textContent,
}));
const arrowsById = new Map(arrows.map((arrow) => [arrow.m, arrow]));
const headings = [...svg.querySelectorAll('.name')];
const timeLabels = [...svg.querySelectorAll('.time')];
const columnLines = [...svg.querySelectorAll('.node')];
// The first row of headings has the names of all columns.
const endpoints = headings.slice(0, columnLines.length).map((name) => name.textContent);
const columnX = new Map(endpoints.map((name, i) => [name, Number(headings[i].getAttribute('x'))]));
const faultRows = [...svg.querySelectorAll('.why')].map((text) => Number(text.dataset.row));
// For each row, the number of rows above it that the filters do not hide.
let shownRowsAbove = rowTimes.map((_, row) => row);
let zoom = Math.min(1.3, Math.max(1, availableWidth() / width));
let shownHeight = height;

function availableWidth() {
  return document.documentElement.clientWidth - 2;
}

// createMover remembers an element's original position. It returns a function that moves the
// element, given two functions that map the original x and y coordinates to new ones.
function createMover(element) {
  const [x, y] = [Number(element.getAttribute('x')), Number(element.getAttribute('y'))];
  if (element.matches('path')) {
    // The numbers in a path alternate between x and y.
    const pathData = element.getAttribute('d');
    return (mapX, mapY) => {
      let n = 0;
      element.setAttribute(
        'd',
        pathData.replace(/[\d.]+/g, (text) => (n++ % 2 ? mapY : mapX)(Number(text))),
      );
    };
  }
  if (element.matches('.fault')) {
    const bandHeight = Number(element.getAttribute('height'));
    return (_, mapY) => {
      element.setAttribute('y', mapY(y));
      element.setAttribute('height', mapY(y + bandHeight) - mapY(y));
    };
  }
  const arrow = element.matches('.x') ? undefined : arrowsById.get(element.dataset.m);
  return (mapX, mapY) => {
    if (!element.matches('.name')) element.setAttribute('y', mapY(y));
    if (arrow) placeLabel(element, mapX(columnX.get(arrow.from)), mapX(columnX.get(arrow.to)));
    else if (element.matches('.x, .name')) element.setAttribute('x', mapX(x));
  };
}

// placeLabel puts a message's label next to the sender's column, on the arrow's side, and keeps it
// inside the diagram. from and to are the x coordinates of the sender and the receiver.
function placeLabel(label, from, to) {
  const labelWidth = 6 + labelCharWidth * label.textContent.length;
  const left = from > to;
  const fits = left ? from > gutter + labelWidth : width > from + labelWidth;
  const besideColumn = left ? from - 6 : from + 6;
  const atEdge = left ? gutter : width - 2;
  label.setAttribute('x', fits ? besideColumn : atEdge);
  label.setAttribute('text-anchor', left === fits ? 'end' : 'start');
}

const movers = [...svg.querySelectorAll('path:not(marker path), text:not(.time), .fault')].map(
  createMover,
);

function resize() {
  svg.setAttribute('viewBox', `0 0 ${width} ${shownHeight}`);
  svg.setAttribute('width', width * zoom);
  svg.setAttribute('height', shownHeight * zoom);
}

// columnMapper spreads the named columns evenly over the diagram's width. It returns a function
// that maps an original x coordinate to the new one, by interpolating between the columns.
function columnMapper(shownNames) {
  const columnWidth = (width - gutter) / shownNames.length;
  // Each anchor is a pair of an original and a new coordinate.
  const anchors = [
    [0, 0],
    ...shownNames.map((name, i) => [columnX.get(name), gutter + columnWidth * (i + 0.5)]),
    [width, width],
  ];
  return (x) => {
    const i = Math.max(
      1,
      anchors.findIndex(([old]) => old >= x),
    );
    const [[from, newFrom], [to, newTo]] = [anchors[i - 1], anchors[i]];
    return newFrom + ((x - from) / (to - from)) * (newTo - newFrom);
  };
}

// applyFilters shows only the messages of the selected node and type. It removes the rows and
// columns that become empty, and moves the remaining elements together.
function applyFilters() {
  const [node, kind] = [control('node').value, control('kind').value];
  const isSelected = (name) =>
    node === '' || name === node || (node === 'clients' && isClient(name));
  const shown = arrows.filter(
    (arrow) =>
      (isSelected(arrow.from) || isSelected(arrow.to)) && (kind === '' || arrow.kind === kind),
  );
  const showsAll = shown.length === arrows.length;
  const shownIds = new Set(shown.map((arrow) => arrow.m));
  for (const element of svg.querySelectorAll('[data-m]'))
    element.style.display = shownIds.has(element.dataset.m) ? '' : 'none';
  const activeEndpoints = new Set(shown.flatMap((arrow) => [arrow.from, arrow.to]));
  const isShown = (name) => showsAll || activeEndpoints.has(name);
  columnLines.forEach((line, i) => {
    line.style.display = isShown(endpoints[i]) ? '' : 'none';
  });

  const rows = new Set([
    ...faultRows,
    ...shown.flatMap((arrow) => [Number(arrow.sent), Number(arrow.received ?? arrow.sent)]),
  ]);
  const shownRows = [];
  shownRowsAbove = [];
  for (const row of rowTimes.keys()) {
    shownRowsAbove.push(shownRows.length);
    if (showsAll || rows.has(row)) shownRows.push(row);
  }
  shownRowsAbove.push(shownRows.length);
  const mapY = (y) => {
    const row = Math.min(Math.round((y - firstRowY) / rowHeight), rowTimes.length);
    return row >= 0
      ? firstRowY + rowHeight * shownRowsAbove[row] + (y - firstRowY - rowHeight * row)
      : y;
  };
  headings.forEach((name, i) => {
    const row = rowsPerHeading * Math.floor(i / endpoints.length);
    name.style.display = isShown(name.textContent) && shownRows.length >= row ? '' : 'none';
  });
  const mapX = columnMapper(endpoints.filter(isShown));
  for (const move of movers) move(mapX, mapY);
  timeLabels.forEach((text, i) => {
    const row = shownRows[rowsPerTimeLabel * i];
    text.style.display = row === undefined ? 'none' : '';
    text.textContent = `${rowTimes[row]} s`;
  });
  shownHeight = height - rowHeight * (rowTimes.length - shownRows.length);
  control('count').textContent = `${shown.length} of ${arrows.length} messages`;
  resize();
}

// highlightChain highlights a message with its causes and effects, and lists the causes. Without an
// ID it clears the highlight.
function highlightChain(id) {
  const chain = [];
  for (let arrow = arrowsById.get(id); arrow; arrow = arrowsById.get(arrow.cause))
    chain.unshift(arrow);
  const highlighted = new Set([id]);
  // One pass finds all effects, because a cause always precedes its effects.
  for (const arrow of arrows) if (highlighted.has(arrow.cause)) highlighted.add(arrow.m);
  for (const arrow of chain) highlighted.add(arrow.m);
  svg.classList.toggle('follows', id !== undefined);
  for (const element of svg.querySelectorAll('[data-m]'))
    element.classList.toggle('lit', highlighted.has(element.dataset.m));
  control('chain').replaceChildren(
    ...chain.map((arrow) => {
      const item = document.createElement('li');
      item.textContent = arrow.title;
      return item;
    }),
  );
  control('followed').hidden = id === undefined;
}

function addFilterOptions(id, values) {
  control(id).append(...[...new Set(values)].map((value) => new Option(value)));
  control(id).addEventListener('change', applyFilters);
}

// scrollToHash scrolls to the time (#1.25) or the message (#m17) in the URL's fragment.
function scrollToHash() {
  const wantedTime = Number(location.hash.slice(1));
  const arrow = arrowsById.get(location.hash.slice(2));
  if (location.hash.startsWith('#m')) highlightChain(arrow?.m);
  const row =
    arrow && location.hash.startsWith('#m')
      ? Number(arrow.sent)
      : rowTimes.findIndex((time) => Number(time) >= wantedTime);
  if (location.hash && row !== -1)
    scrollTo(0, (firstRowY + rowHeight * (shownRowsAbove[row] - 2)) * zoom);
}

const isClient = (name) => name.startsWith('c');
addFilterOptions('node', [
  ...(endpoints.some(isClient) ? ['clients'] : []),
  ...endpoints.filter((name) => !isClient(name)),
]);
addFilterOptions('kind', arrows.map((arrow) => arrow.kind).sort());
for (const [id, factor] of [
  ['closer', 1.25],
  ['farther', 0.8],
]) {
  control(id).addEventListener('click', () => {
    zoom *= factor;
    resize();
  });
}
control('fit').addEventListener('click', () => {
  zoom = availableWidth() / width;
  resize();
});
svg.addEventListener('click', (event) =>
  highlightChain(event.target.closest('[data-m]')?.dataset.m),
);
addEventListener('keydown', (event) => {
  if (event.key === 'Escape') highlightChain();
});
addEventListener('hashchange', scrollToHash);
control('tools').hidden = false;
applyFilters();
scrollToHash();

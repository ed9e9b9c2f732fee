// Formatting functions and element builders that all parts of the side panel share.
'use strict';

const maxListRows = 200;

const numberFormat = new Intl.NumberFormat(locale);
const percentFormat = new Intl.NumberFormat(locale, { style: 'percent', maximumFractionDigits: 1 });
const formatRounded = (value) => numberFormat.format(Number(value.toPrecision(3)));
const formatArea = (km2) => `${formatRounded(km2)} km²`;

function formatDistance(meters) {
  if (meters < 1_000) return `${numberFormat.format(Math.round(meters))} m`;
  return `${formatRounded(meters / 1_000)} km`;
}

// today returns the local date in the form 2026-01-31. It uses the Swedish locale, which has that
// format.
const today = () => new Date().toLocaleDateString('sv');

// formatDate formats a date such as 2026-01-31 for the browser's locale.
const formatDate = (date) =>
  new Date(date).toLocaleDateString(locale, { dateStyle: 'medium', timeZone: 'UTC' });

const card = (...children) => make('div', { className: 'card' }, ...children);
const buttonRow = (...children) => make('div', { className: 'tools' }, ...children);
const hint = (text) => make('p', { className: 'hint' }, text);

// rowList returns a list with one button for each item. describeRow(item) returns the argument for
// rowNode.
function rowList(items, describeRow) {
  const rows = items.slice(0, maxListRows).map((item) => rowNode(describeRow(item)));
  const omitted = items.length - maxListRows;
  return make(
    'ul',
    { className: 'rows' },
    rows,
    omitted > 0 && hint(t('andMore', numberFormat.format(omitted))),
  );
}

// rowNode returns a list row. The row shows text, with detail below it and note on the right. While
// the row is hovered or focused, the map highlights the row's region.
function rowNode({ text, detail, note = '', noteClass = '', region = null, onSelect }) {
  const row = button('', onSelect);
  row.append(
    make('span', {}, text, detail && make('small', { className: 'detail' }, detail)),
    make('small', { className: noteClass }, note),
  );
  row.onpointerenter = row.onfocus = () => setHovered(region);
  row.onpointerleave = row.onblur = () => setHovered(null);
  return make('li', {}, row);
}

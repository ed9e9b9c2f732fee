// Shows how a dataset differs from the previous one, in the panel and on the map.
'use strict';

const minListedShare = 0.005; // changes to a smaller share of a region's area are not listed

// The color of each kind of change. It is both a key of the theme and a CSS class.
const changeColors = {
  added: 'added',
  removed: 'removed',
  renamed: 'renamed',
  recoded: 'renamed',
  moved: 'changed',
  reshaped: 'changed',
};

// loadChanges compares a dataset with the one before it in the timeline, and returns the element
// that lists the changes. It also switches the map to the tiles of the given version.
async function loadChanges(version, { items, timeline }) {
  const { valid_from: validFrom } = items.find((item) => item.version === version);
  const previous = timeline.findLast(
    (entry) => entry.version !== version && entry.valid_from <= validFrom,
  );
  if (!previous) return hint(t('noEarlierDataset'));

  const diff = await getJSON(`datasets/${version}/diff`, { from: previous.version });
  if (dataset) dataset.tileVersion = version;
  const sections = diff.layers.map((layerDiff) => layerSection(layerDiff, previous.valid_from));
  const neighborhoodIndex = diff.layers.findIndex(({ layer }) => layer === 'neighbourhood');
  sections[Math.max(neighborhoodIndex, 0)].open = true;
  const summary = t(
    'reassigned',
    percentFormat.format(diff.changed),
    formatDate(previous.valid_from),
  );
  return make('div', {}, hint(summary), sections);
}

// layerSection returns a collapsible section that lists the changed regions of one layer. Opening
// the section highlights those regions on the map.
function layerSection(layerDiff, previousDate) {
  const { layer, crosswalk } = layerDiff;
  const changes = Object.keys(changeColors).flatMap((kind) =>
    layerDiff[kind].filter(isSignificant).map((change) => ({ ...change, kind })),
  );
  const highlightOf = ({ id, name, kind }) => ({
    layer,
    id,
    name,
    fill: changeColors[kind],
    alpha: 0.9,
    stroke: 'ink',
    strokePx: 0.8,
  });
  const totals = t(
    'changed',
    numberFormat.format(changes.length),
    percentFormat.format(layerDiff.changed),
  );
  const section = make(
    'details',
    { name: 'layer' }, // the browser keeps only one section with this name open
    make('summary', {}, `${translateTerm(layer)} `, make('small', {}, totals)),
    rowList(changes, (change) => ({
      text: change.name || change.id,
      note: t(change.kind),
      noteClass: changeColors[change.kind],
      detail: describeChange(change, crosswalk),
      region: highlightOf(change),
      onSelect: () => showingErrors(() => flyToChange(change, layerDiff, previousDate)),
    })),
  );
  section.ontoggle = () => {
    if (!section.open) return;
    highlights = changes.map(highlightOf);
    redraw();
  };
  return section;
}

// isSignificant returns false for a reshaped region whose area hardly changed. Other kinds of
// changes have no areas, and the default values make the result true for them.
function isSignificant({ before_metres2: before = 0, after_metres2: after = 1 }) {
  return Math.abs(after - before) > minListedShare * before;
}

// landTransfers returns a region's entries in the crosswalk, the table of how much land moved
// between regions. For an added region, they say where its land came from. For any other region,
// they say where its land went. The largest transfer is first.
function landTransfers({ id, kind }, crosswalk) {
  return crosswalk
    .filter(({ from, to, share }) => from && to && share > minListedShare)
    .filter(({ from, to }) => id === (kind === 'added' ? to : from))
    .sort((a, b) => b.metres2 - a.metres2);
}

function describeChange(change, crosswalk) {
  if (change.from) return `${change.from} → ${change.to}`; // a new name, ID or parent
  if (change.kind === 'reshaped') {
    return `${formatArea(change.before_metres2 / 1e6)} → ${formatArea(change.after_metres2 / 1e6)}`;
  }
  const describeTransfer = ({ from, to, share }) =>
    change.kind === 'added'
      ? t('shareOf', percentFormat.format(share), from)
      : t('shareTo', percentFormat.format(share), to);
  return landTransfers(change, crosswalk).map(describeTransfer).join(', ');
}

// flyToChange moves the map to a changed region. It fetches the region's shape from the previous
// dataset, because the new dataset might not be active. An added region is not in the previous
// dataset, so the map moves to the region that most of its land came from.
async function flyToChange(change, { layer, crosswalk }, previousDate) {
  let previousID = change.id;
  if (change.kind === 'added') previousID = landTransfers(change, crosswalk)[0]?.from;
  if (change.kind === 'recoded') previousID = change.from;
  if (!previousID) return;
  const path = `regions/${encodeURIComponent(previousID)}`;
  const { geometry } = await getJSON(path, { layer, at: previousDate, tolerance: 200 });
  flyToGeometry(geometry);
}

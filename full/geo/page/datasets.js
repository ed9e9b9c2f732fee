// The panel's Data tab, which uploads, lists, activates and deletes datasets, and shows their
// builds.
'use strict';

const buildPollMs = 700;
const maxListedBuilds = 10;

// The encodings that the upload form offers. The API accepts more.
const encodings = `utf-8 cp949 utf-16le utf-16be windows-874 windows-1250 windows-1251 windows-1252
  windows-1253 windows-1254 windows-1255 windows-1256 windows-1257 windows-1258 iso-8859-2
  iso-8859-15 cp437 cp850 cp852 cp866 koi8-r macintosh`.split(/\s+/);

let buildPollTimer = 0;

// The report or list of changes that is open, as { version, loadDetails }, or {} if there is none.
// loadDetails(version, listing) returns the element that shows it. listing is the response of GET
// /datasets.
let expanded = {};

// The version whose activation was just rejected because it differs too much from the previous
// dataset. The next attempt to activate this version skips that check.
let rejectedVersion = '';

let isDemo = false; // only a demo can create a sample dataset

async function showDatasets() {
  clearTimeout(buildPollTimer);
  const listing = await getJSON('datasets');
  const { items, runs } = listing;
  const hasFirstDataset = !dataset && items.some(({ active }) => active);
  if (hasFirstDataset) return showRoute(); // loads the map, and then calls this function again

  if (dataset) dataset.tileVersion = dataset.version;
  clearHighlights();
  const details = await expanded.loadDetails?.(expanded.version, listing);
  redraw();

  const runningBuild = runs.find(({ state }) => state === 'running');
  $('data').replaceChildren(
    runningBuild ? progressCard(runningBuild) : uploadCard(items.length === 0),
    ...items.map((item) =>
      datasetCard(item, listing, item.version === expanded.version && details),
    ),
    runs.length ? buildHistoryCard(runs) : '',
  );
  if (runningBuild) buildPollTimer = setTimeout(pollBuild, buildPollMs, runningBuild.id);
}

// pollBuild updates the progress of a build until it ends, and then reloads the list.
function pollBuild(id) {
  return showingErrors(async () => {
    const run = await getJSON('runs/' + id);
    if (run.state === 'running') {
      $('data').firstElementChild.replaceWith(progressCard(run));
      buildPollTimer = setTimeout(pollBuild, buildPollMs, id);
    } else if (route.part === 'data') {
      await showDatasets();
    }
  });
}

// changeDatasets sends a request that changes the datasets, and then reloads the map and the list.
async function changeDatasets(method, path, options) {
  await request(method, path, options);
  if (dataset) dataset.at = null; // null matches no route, so showRoute reloads the dataset
  await showRoute();
}

// uploadCard returns the form for uploading a file. If isFirst is true, the form says that there is
// no dataset, and a demo offers to create a sample.
function uploadCard(isFirst) {
  const dateInput = make('input', { type: 'date' });
  const encodingSelect = make(
    'select',
    {},
    make('option', { value: '' }, t('defaultEncoding')),
    ...encodings.map((name) => make('option', {}, name)),
  );
  const fileInput = make('input', { type: 'file', hidden: true });
  const upload = () => {
    const [file] = fileInput.files;
    const query = new URLSearchParams({ source: file.name });
    if (dateInput.value) query.set('valid_from', dateInput.value);
    const charset = encodingSelect.value && `; charset=${encodingSelect.value}`;
    const headers = { 'Content-Type': 'application/octet-stream' + charset };
    // The null signal turns off the timeout, because a large upload can take long.
    return changeDatasets('POST', 'datasets?' + query, { body: file, headers, signal: null });
  };
  fileInput.onchange = () => showingErrors(upload);
  const createSample = () => showingErrors(() => changeDatasets('POST', 'demo'));
  return card(
    isFirst && t('firstDataset'),
    buttonRow(
      isFirst && isDemo && button(t('createSample'), createSample, 'main-button'),
      button(t('uploadFile'), () => fileInput.click()),
      fileInput,
    ),
    make(
      'label',
      { className: 'hint', title: t('startDateHint') },
      t('startDate') + ' ',
      dateInput,
    ),
    make('label', { className: 'hint' }, t('encoding') + ' ', encodingSelect),
  );
}

// formatStages lists the stages of a build with their durations.
function formatStages({ stages }) {
  const formatStage = ({ name, ms }) =>
    `${translateTerm(name)} ${t('seconds', (ms / 1_000).toFixed(1))}`;
  return (stages ?? []).map(formatStage).join(' · ');
}

function progressCard(run) {
  const stage = translateTerm(run.stage);
  return card(
    make('h3', { role: 'status' }, t('building', stage)),
    make('progress', { value: run.share, ariaLabel: stage }),
    hint(formatStages(run)),
  );
}

function buildHistoryCard(runs) {
  const timeFormat = { dateStyle: 'medium', timeStyle: 'short' };
  const entries = runs.slice(0, maxListedBuilds).map((run) => {
    const source = run.options.source ? `${run.options.source}: ` : '';
    const started = new Date(run.started_at).toLocaleString(locale, timeFormat);
    const summary = `${source}${translateTerm(run.state)}, ${started}`;
    const needsEncoding = run.error?.includes('charset=');
    return make(
      'div',
      {},
      summary,
      needsEncoding && hint(t('chooseEncoding')),
      hint(run.error || formatStages(run)),
    );
  });
  return card(make('h3', {}, t('buildHistory')), ...entries);
}

// datasetCard returns the card for one dataset. If the dataset's report or list of changes is open,
// details is the element that shows it.
function datasetCard(item, { timeline, runs }, details) {
  const { version, valid_from: validFrom, active } = item;
  const isInTimeline = timeline.some((entry) => entry.version === version);
  const fileName = runs.find(({ id }) => id === item.run)?.options.source;
  const inactiveState = validFrom > today() ? 'upcoming' : 'inactive';
  const megabytes = (item.bytes / 1e6).toFixed(1);
  const canShow = isInTimeline && dataset?.version !== version;
  return card(
    make(
      'div',
      { className: 'heading' },
      make('b', {}, t('from', formatDate(validFrom))),
      isInTimeline && make('span', { className: 'badge' }, t(active ? 'active' : inactiveState)),
    ),
    fileName && hint(fileName),
    hint(`${t('regions', numberFormat.format(item.regions))}, ${megabytes} MB, ${version}`),
    hint(item.layers.map(translateTerm).join(', ')),
    buttonRow(
      canShow && button(t('show'), () => navigate({ at: active ? '' : validFrom })),
      expandButton(t('report'), version, loadReport),
      expandButton(t('changes'), version, loadChanges),
      isInTimeline ? deactivateButton(item, timeline) : activateButton(version),
      !isInTimeline && button(t('delete'), () => deleteDataset(version, fileName)),
    ),
    details,
  );
}

// expandButton returns a button that opens or closes a dataset's report or list of changes.
function expandButton(text, version, loadDetails) {
  const isExpanded = expanded.version === version && expanded.loadDetails === loadDetails;
  const node = button(text, () => {
    expanded = isExpanded ? {} : { version, loadDetails };
    showingErrors(showDatasets);
  });
  node.ariaExpanded = String(isExpanded);
  return node;
}

function activateButton(version) {
  const text = t(rejectedVersion === version ? 'activateAnyway' : 'activate');
  return button(text, () => showingErrors(() => activateDataset(version)));
}

async function activateDataset(version) {
  const force = rejectedVersion === version;
  rejectedVersion = '';
  try {
    await changeDatasets('POST', `datasets/${version}/activate`, { json: { force } });
  } catch (error) {
    if (error.code === 'too-many-changes') rejectedVersion = version;
    await showDatasets();
    throw error;
  }
}

// deactivateButton returns a button that rolls back a dataset's activation if that is possible, or
// else withdraws the dataset from the timeline. It returns null if neither is possible, because the
// last dataset in the timeline cannot be withdrawn.
function deactivateButton({ version, undo: canRollBack }, timeline) {
  const post = (action) =>
    showingErrors(() => changeDatasets('POST', `datasets/${version}/${action}`));
  if (canRollBack) return button(t('rollBack'), () => post('rollback'));
  if (timeline.length > 1) return button(t('withdraw'), () => post('withdraw'));
  return null;
}

function deleteDataset(version, fileName) {
  if (!confirm(t('confirmDelete', fileName || version))) return;
  expanded = {}; // the open report or list of changes might belong to this dataset
  showingErrors(() => changeDatasets('DELETE', 'datasets/' + version));
}

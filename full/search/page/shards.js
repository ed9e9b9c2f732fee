// The Shards tab, which computes, compares and activates plans. A plan assigns regions to shards.
'use strict';

const maxShownPlans = 3; // in addition to the active plan
const preparationPollMs = 1_000;

// The weights that define a shard's load. Each name is also the ID of a slider.
const weightNames = ['documents', 'queries', 'users'];

let preparationTimer = 0;

// showWeights shows each slider's value as a share of the sum of all sliders.
function showWeights() {
  const total = weightNames.reduce((sum, name) => sum + $(name).valueAsNumber, 0) || 1;
  for (const name of weightNames) {
    $(name + '-share').textContent = percentFormat.format($(name).valueAsNumber / total);
  }
}

async function computePlan() {
  const weights = Object.fromEntries(
    weightNames.map((name) => [name, $(name).valueAsNumber / 100]),
  );
  await postJSON('shards/plan', { k: $('shard-count').valueAsNumber, weights });
  await showShards();
}

$('plan-form').oninput = showWeights;
$('plan-form').onsubmit = async (event) => {
  event.preventDefault();
  $('compute').disabled = true;
  await showingErrors(computePlan);
  $('compute').disabled = false;
};

// showShards shows the active plan next to the newest other plans. It measures the active plan with
// the weights of the newest plan, so that the two are comparable. If the caller already has the
// response of GET /shards, it can pass that as knownStatus.
async function showShards(knownStatus) {
  $('compute').disabled = regions.size === 0;
  if (regions.size === 0) {
    $('maps').replaceChildren(make('p', {}, t('noRegions')));
    return;
  }
  const [status, plans] = await Promise.all([
    knownStatus ?? getJSON('shards'),
    getJSON('shards/plans'),
  ]);
  const activeAssignment = JSON.stringify(status.table.shards.map((shard) => shard.regions));
  const otherPlans = plans.items
    .filter((plan) => JSON.stringify(plan.shards) !== activeAssignment)
    .reverse()
    .slice(0, maxShownPlans);
  const weights = new URLSearchParams(otherPlans[0]?.weights ?? {});
  const activePlan = await getJSON('shards/plans/live?' + weights);

  $('maps').replaceChildren(
    activePlanCard(activePlan, status.table.version),
    ...otherPlans.map(otherPlanCard),
  );
  showShardTable(status, activePlan);
  showPreparation(status.tables.find(({ state }) => state === 'preparing'));
}

// showPreparation shows a notice while new shards are being prepared, and polls until they are
// ready.
function showPreparation(pendingTable) {
  $('preparing').textContent = pendingTable ? t('preparing', pendingTable.shards) : '';
  clearTimeout(preparationTimer);
  if (!pendingTable) return;
  preparationTimer = setTimeout(() => {
    if (!$('shards-tab').hidden) showingErrors(showShards);
  }, preparationPollMs);
}

// switchPlan posts an activation or a rollback, and shows the status that it returns.
function switchPlan(path) {
  return showingErrors(async () => showShards(await postJSON(path)));
}

function activePlanCard(plan, tableVersion) {
  const rollBackButton =
    tableVersion > 1 && button(t('rollBack'), () => switchPlan('shards/rollback'));
  return planCard(t('activePlan'), plan, tableVersion, rollBackButton);
}

function otherPlanCard(plan) {
  const activate = () => switchPlan(`shards/plans/${encodeURIComponent(plan.id)}/activate`);
  return planCard(
    t('plan', plan.id),
    plan,
    plan.id,
    button(t('activate'), activate, 'main-button'),
  );
}

// planCard returns a card with a plan's map and figures. The given version becomes part of the
// image's URL, so that the browser does not reuse the image of a previously active plan.
function planCard(title, plan, version, actionButton) {
  const query = new URLSearchParams({ ...plan.weights, version });
  const src = `shards/plans/${encodeURIComponent(plan.id)}/map?${query}`;
  const { measures } = plan;
  const figures = {
    [t('shards')]: numberFormat.format(plan.k),
    [t('highestLoad')]: measures.max_over_mean.toFixed(2),
    [t('shardsPerSearch')]: measures.shards_per_query.toFixed(2),
    [t('moved')]: plan.id === 'live' ? '–' : percentFormat.format(measures.documents_moved),
    [t('islands')]: numberFormat.format(measures.islands),
  };
  const image = make('img', { src, alt: t('map', plan.k) });
  return make(
    'figure',
    {},
    make('h2', {}, title),
    make('a', { href: src, target: '_blank', title: t('fullSize') }, image),
    definitionList(figures),
    make('div', { className: 'tools' }, actionButton),
  );
}

function showShardTable({ table, shards }, activePlan) {
  const maxLoad = Math.max(1, ...shards.map((shard) => shard.load));
  // Each column has a heading, and a function that returns the cell's content for shard number i.
  const columns = {
    [t('shard')]: (i) => String(i),
    [t('regions')]: (i) => numberFormat.format(activePlan.shards[i]?.length ?? 0),
    [t('listingsTitle')]: (i) => numberFormat.format(shards[i].documents),
    MB: (i) => (shards[i].bytes / 1e6).toFixed(1),
    [t('load')]: (i) => [
      make('meter', { max: maxLoad, value: shards[i].load }),
      shards[i].load.toFixed(2),
    ],
    [t('shardsPerSearch')]: (i) => activePlan.fan_out[i].toFixed(2),
    [t('searchCount')]: (i) => numberFormat.format(shards[i].searches),
    [t('nodes')]: (i) => table.shards[i].nodes.join(', '),
    [t('state')]: (i) => shards[i].state,
  };
  const headings = Object.keys(columns).map((heading) => make('th', { scope: 'col' }, heading));
  const rows = shards.map((_, i) => {
    const cells = Object.values(columns).map((cellContent) => make('td', {}, cellContent(i)));
    return make('tr', {}, cells);
  });
  const head = make('thead', {}, make('tr', {}, headings));
  $('shard-table').replaceChildren(make('table', {}, head, make('tbody', {}, rows)));
}

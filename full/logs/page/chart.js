// Loads and draws the histogram of matching lines over time, and its legend.
'use strict';

const maxBars = 120;
const minTickSpacingPx = 90;
const axisHeightPx = 18;

// The durations that a bar, or the distance between two ticks, can have.
const roundIntervals = [
  ...[1, 5, 20, 100, 500],
  ...[1, 2, 5, 10, 30].map((n) => n * second),
  ...[1, 2, 5, 10, 15, 30].map((n) => n * minute),
  ...[1, 2, 6, 12].map((n) => n * hour),
  ...[1, 2, 7, 28, 91, 364].map((n) => n * day),
];

// The chart's data, or null before the first search. Its fields are:
//
//   from, to     the time range
//   interval     the duration of one bar
//   start        the time of the first bar, which is from rounded down to the interval
//   bars         for each bar, an object with the number of lines by severity
//   levelCounts  a Map with the number of lines by level, where null stands for no level
//   caption      the text next to the legend while no bars are selected
let chart = null;

const sum = (numbers) => numbers.reduce((total, n) => total + n, 0);
const barTotal = (bar) => sum(Object.values(bar));
const barTime = (index) => chart.start + index * chart.interval;

// chartRange returns the chart's time range as [from, to]. If the search has no start that the page
// can parse, the range starts at the oldest matching line. In that case, a missing end is taken
// from the newest matching line.
async function chartRange(signal) {
  const from = parseTime(criteria.from);
  const to = parseTime(criteria.to);
  if (from !== null) return [from, to ?? serverNow()];

  const fetchFirst = async (order) => {
    const { items } = await fetchLines({ ...criteria, order, limit: 1 }, signal);
    return items[0];
  };
  const [oldest, newest] = await Promise.all([fetchFirst('asc'), fetchFirst('desc')]);
  const minSpanMs = 30; // so that a single moment is not drawn as one wide bar
  if (!oldest) return [0, minSpanMs];
  const start = Date.parse(oldest.time);
  const end = to ?? Date.parse(newest.time) + 1;
  return [start, Math.max(end, start + minSpanMs)];
}

// loadChart fetches the number of matching lines over time, and shows the chart and the total.
async function loadChart(signal) {
  const { q } = criteria;
  const requestStart = performance.now();
  const [from, to] = await chartRange(signal);
  const interval =
    roundIntervals.find((ms) => (to - from) / ms <= maxBars) ?? roundIntervals.at(-1);
  const { items: groups, total } = await fetchAggregate(
    { q, from: toISO(from), to: toISO(to), by: 'level', interval: interval + 'ms', limit: 10_000 },
    signal,
  );

  const start = Math.floor(from / interval) * interval;
  const bars = Array.from({ length: Math.ceil((to - start) / interval) }, () => ({}));
  const levelCounts = new Map();
  for (const { time, by, count } of groups) {
    const level = by?.level ?? null;
    const severity = severityOf(level);
    const bar = bars[Math.floor((Date.parse(time) - start) / interval)];
    if (bar) bar[severity] = (bar[severity] ?? 0) + count;
    levelCounts.set(level, (levelCounts.get(level) ?? 0) + count);
  }
  const caption = t('took', Math.round(performance.now() - requestStart));
  chart = { from, to, interval, start, bars, levelCounts, caption };

  $('total').textContent = formatLineCount(total);
  $('caption').textContent = caption;
  $('legend').replaceChildren(...severities.map(legendButton).filter(Boolean));
  drawChart();
}

// legendButton returns a button that filters by the levels of a severity, or null if no line has
// that severity.
function legendButton(severity) {
  const levels = [...chart.levelCounts.keys()].filter((level) => severityOf(level) === severity);
  const count = sum(levels.map((level) => chart.levelCounts.get(level)));
  if (count === 0) return null;
  const term = levelsTerm(levels);
  const name = severity === 'none' ? t('other') : levels.toSorted().join(' + ');
  return button(
    `${name} ${numberFormat.format(count)}`,
    () => addFilter(term),
    severity + '-level',
  );
}

// levelsTerm returns a query term that matches any of the levels. If the list contains null, the
// term matches the lines that have no level instead.
function levelsTerm(levels) {
  if (levels.includes(null)) return 'NOT level:*';
  if (levels.length === 1) return fieldTerm('level', levels[0]);
  return `level:IN [${levels.map((level) => quote(valueText(level))).join(' ')}]`;
}

function svgNode(tag, attributes, text = '') {
  const node = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
  node.textContent = text;
  return node;
}

function drawChart() {
  const width = $('histogram').clientWidth;
  if (!chart || !width) return;
  const layout = {
    width,
    barWidth: width / chart.bars.length,
    baseline: $('histogram').clientHeight - axisHeightPx, // the y at which bars start
  };
  $('histogram').replaceChildren(
    ...selectionNodes(layout),
    ...barNodes(layout),
    ...axisNodes(layout),
  );
}

function selectionNodes({ barWidth, baseline }) {
  if (!selectedBars) return [];
  const { first, last } = selectedBars;
  const width = (last - first + 1) * barWidth;
  return [
    svgNode('rect', { class: 'selection', x: first * barWidth, y: 0, width, height: baseline }),
  ];
}

// barNodes returns the rectangles of all bars. Each bar is a stack with one rectangle for each
// severity, and errors are at the bottom.
function barNodes({ barWidth, baseline }) {
  const minHeight = 2; // keeps one error among many lines visible
  const maxHeight = baseline - 8;
  const maxTotal = Math.max(1, ...chart.bars.map(barTotal));
  const width = Math.max(1, barWidth - 1);
  const nodes = [];
  chart.bars.forEach((bar, i) => {
    const x = i * barWidth + 0.5;
    let y = baseline;
    for (const severity of severities) {
      if (!bar[severity]) continue;
      const height = Math.max(minHeight, (bar[severity] / maxTotal) * maxHeight);
      y -= height;
      nodes.push(svgNode('rect', { class: severity + '-level', x, y, width, height }));
    }
  });
  return nodes;
}

// axisNodes returns the time axis, with ticks at round times in the browser's time zone.
function axisNodes({ width, barWidth, baseline }) {
  const { start, interval, bars } = chart;
  const toPx = (duration) => (duration / interval) * barWidth;
  const tickInterval =
    roundIntervals.find((ms) => toPx(ms) >= minTickSpacingPx) ?? roundIntervals.at(-1);
  const zoneOffset = new Date(start).getTimezoneOffset() * minute;
  const firstTick = Math.ceil((start - zoneOffset) / tickInterval) * tickInterval + zoneOffset;
  const labelY = baseline + 14;

  const nodes = [svgNode('line', { class: 'axis', x1: 0, x2: width, y1: baseline, y2: baseline })];
  for (let time = firstTick; time < barTime(bars.length); time += tickInterval) {
    const x = toPx(time - start);
    const labelFits = x + minTickSpacingPx * 0.8 < width;
    if (!labelFits) break;
    nodes.push(
      svgNode('text', { x: x + 3, y: labelY }, formatTime(time, tickInterval)),
      svgNode('line', { class: 'axis', x1: x, x2: x, y1: baseline, y2: labelY }),
    );
  }
  return nodes;
}

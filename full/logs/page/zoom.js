// Selects bars of the chart with the pointer or the keyboard, and zooms in and out.
'use strict';

let selectedBars = null; // the indexes { first, last }, both inclusive
let anchorBar = 0; // the index at which the selection started
let isDragging = false;

// selectBars selects the bars between two indexes, and shows their times and counts in the caption.
function selectBars(a, b) {
  const first = Math.min(a, b);
  const last = Math.max(a, b);
  selectedBars = { first, last };
  drawChart();

  const bars = chart.bars.slice(first, last + 1);
  const from = formatTime(barTime(first), chart.interval);
  const to = formatTime(barTime(last + 1), chart.interval);
  const errors = sum(bars.map((bar) => bar.error ?? 0));
  let caption = `${from} – ${to}: ${formatLineCount(sum(bars.map(barTotal)))}`;
  if (errors) caption += `, ${t('errors', numberFormat.format(errors))}`;
  $('caption').textContent = caption;
}

function clearSelection() {
  selectedBars = null;
  drawChart();
  $('caption').textContent = chart.caption;
}

// zoomToSelection searches the time range of the selected bars. It does nothing if each bar already
// covers only one millisecond.
function zoomToSelection() {
  if (!selectedBars || chart.interval === 1) return;
  const from = toISO(barTime(selectedBars.first));
  const to = toISO(barTime(selectedBars.last + 1));
  clearSelection();
  changeSearch({ from, to });
}

const clampBarIndex = (index) => Math.max(0, Math.min(chart.bars.length - 1, index));

function barUnderPointer(event) {
  const { left, width } = $('histogram').getBoundingClientRect();
  return clampBarIndex(Math.floor(((event.clientX - left) / width) * chart.bars.length));
}

$('histogram').onpointerdown = (event) => {
  if (!chart || event.button !== 0) return;
  isDragging = true;
  anchorBar = barUnderPointer(event);
  $('histogram').setPointerCapture(event.pointerId);
  selectBars(anchorBar, anchorBar);
};

$('histogram').onpointermove = (event) => {
  if (!chart) return;
  const index = barUnderPointer(event);
  selectBars(isDragging ? anchorBar : index, index);
};

$('histogram').onpointerup = () => {
  if (isDragging) zoomToSelection();
  isDragging = false;
};

$('histogram').onpointercancel = () => {
  isDragging = false;
};

$('histogram').onpointerleave = $('histogram').onblur = () => {
  if (chart && !isDragging) clearSelection();
};

// The arrow keys move the selection, and select the last bar if none is selected. With Shift, they
// extend the selection.
$('histogram').onkeydown = (event) => {
  if (event.key === 'Enter') zoomToSelection();
  const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
  if (!step || !chart) return;
  event.preventDefault();
  let index = chart.bars.length - 1;
  if (selectedBars) {
    const movingEnd = selectedBars.first < anchorBar ? selectedBars.first : selectedBars.last;
    index = movingEnd + step;
  }
  index = clampBarIndex(index);
  if (!event.shiftKey || !selectedBars) anchorBar = index;
  selectBars(anchorBar, index);
};

// Zooming out extends the range by its own length on both sides, but not into the future.
$('zoom-out').onclick = () => {
  if (!chart) return;
  const margin = Math.max(chart.to - chart.from, second);
  const to = Math.min(chart.to + margin, serverNow());
  changeSearch({ from: toISO(chart.from - margin), to: toISO(to) });
};

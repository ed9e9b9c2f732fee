// Starts the page, and handles its keyboard shortcuts. The scripts in this directory share one
// global scope. To follow the code, start at the function search in search.js.
'use strict';

const liveChartRefreshMs = 10_000;

// The "/" key focuses the query field. The keys "j" and "k" move between rows. The arrow keys do
// the same while a row has the focus.
addEventListener('keydown', (event) => {
  const { key, target } = event;
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  if (target.closest('input, select, svg, [popover]')) return;
  const focusRow = (row) => row?.querySelector('summary')?.focus();
  const currentRow = target.closest('#rows > li');
  if (key === '/') {
    $('query').focus();
  } else if (currentRow && (key === 'j' || key === 'ArrowDown')) {
    focusRow(currentRow.nextElementSibling);
  } else if (currentRow && (key === 'k' || key === 'ArrowUp')) {
    focusRow(currentRow.previousElementSibling);
  } else if (key === 'j') {
    focusRow($('rows').firstElementChild);
  } else {
    return;
  }
  event.preventDefault();
});

addEventListener('popstate', () => {
  readCriteria();
  search();
});
addEventListener('scroll', loadOlderLines, { passive: true });
addEventListener('resize', loadOlderLines);
new ResizeObserver(drawChart).observe($('histogram'));

setInterval(() => {
  if (isLive && !document.hidden) loadChart(searchRequests.signal).catch(() => {});
}, liveChartRefreshMs);

// On a narrow screen, the field list is above the lines, so it starts collapsed.
const wideScreen = matchMedia('(min-width: 901px)');
function adaptFieldList() {
  $('fields').open = wideScreen.matches;
}
wideScreen.onchange = adaptFieldList;

// In open mode, caller.open is true, and every user has all permissions.
const mayReadAlerts = (caller) =>
  caller.open || ['logs:read', 'logs:write'].every((scope) => caller.scope.includes(scope));

async function startPage() {
  fillMarkup(t);
  fillHelp();
  adaptFieldList();
  readCriteria();
  showRange();
  try {
    // Make this request first, because it redirects a user who must log in.
    const caller = await getJSON('whoami', searchRequests.signal);
    if (mayReadAlerts(caller)) watchAlerts();
    setLive(!location.search); // without a search in the URL, the page starts in live mode
    search();
    const stats = await getJSON('stats');
    $('stored').textContent = t('stored', formatLineCount(stats.lines));
  } catch (error) {
    showError(error.message);
  }
}

startPage();

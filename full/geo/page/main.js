// Starts the page. The scripts in this directory share one global scope. To follow the code, start
// at showRoute in route.js for the panel, and at drawFrame in draw.js for the map.
'use strict';

// focusTarget returns the element to which a key press moves the focus, if any. The "/" key moves
// it to the search field, and the arrow keys move it through the search form or a list.
function focusTarget({ key, target }) {
  if (key === '/' && !target.closest('input')) return $('query');
  const step = { ArrowDown: 1, ArrowUp: -1 }[key];
  const group = target.closest('#search-form, .rows');
  if (!step || !group) return null;
  const stops = [...group.querySelectorAll('#query, .rows button')];
  const index = stops.indexOf(target);
  return index >= 0 ? stops[index + step] : null;
}

addEventListener('keydown', (event) => {
  if (event.isComposing || event.ctrlKey || event.metaKey || event.altKey) return;
  const target = focusTarget(event);
  if (!target) return;
  event.preventDefault();
  target.focus();
});

addEventListener('popstate', () => {
  readRoute();
  removePin();
  showRoute();
});

$('to-place').onclick = () => navigate({ part: '' });
$('to-data').onclick = () => navigate({ part: 'data' });
matchMedia('(prefers-color-scheme: dark)').onchange = readTheme;
new ResizeObserver(resizeCanvas).observe(map);

async function startPage() {
  fillMarkup(t);
  readTheme();
  readRoute();
  // This request comes first, because it redirects a user who must log in.
  isDemo = (await getJSON('whoami')).demo;
  await showRoute({ moveMap: !location.hash });
}

showingErrors(startPage);

// Shows the alerts that are firing, each with a link to the lines that match it.
'use strict';

const alertPollMs = 30_000;

function watchAlerts() {
  const poll = () => showFiringAlerts().catch(() => {}); // the next poll tries again
  poll();
  setInterval(poll, alertPollMs);
}

async function showFiringAlerts() {
  if (document.hidden) return;
  const { items } = await getJSON('alerts');
  const nodes = [];
  for (const { state, name, q, within, since } of items) {
    if (state !== 'firing') continue;
    if (nodes.length > 0) nodes.push(' · ');
    const href = '?' + new URLSearchParams({ q, from: '-' + within });
    nodes.push(make('a', { href }, name), t('firingSince', formatTime(Date.parse(since), minute)));
  }
  $('firing').replaceChildren(...nodes);
}

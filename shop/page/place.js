// This file finds the user's neighborhood. Geo turns a position into a region, and search reads
// only that region's index. The browser stores the position, as new borders may have other IDs.

import { isDemo, onCode, recall, request, store } from './api.js';
import { ui } from './ui.js';

// A shop without borders has only this region. If it gets borders, those listings show in all.
export const everywhere = { id: 'everywhere', name: 'your neighborhood' };

ui.place.value = recall('position') ?? ui.place.value;
let hasAsked = false;
let last; // the region that findRegion has found, and its position

// Asks geo only if the user has moved, so that the listings stay current while geo is down.
export const recallRegion = () =>
  last && last.position === recall('position') ? last.region : findRegion();

// Returns the user's region. With fewer than two regions, it needs no position.
export async function findRegion() {
  const { items } = await request('GET', '/geo/regions?limit=2')
    .catch(onCode('no-dataset', () => ({ items: [everywhere] })));
  const hasChoice = items.length > 1;
  ui.move.hidden = !hasChoice || isDemo;
  ui.place.hidden = !hasChoice || !isDemo;
  const position = recall('position');
  if (!ui.move.hidden && !position) {
    if (!hasAsked) ui.move.click(); // Nothing waits for that, as the user may ignore the question.
    hasAsked = true;
    throw new Error('Press “Use my position” to choose your neighborhood.');
  }
  const region = hasChoice ? await lookUp(position ?? ui.place.value) : items[0];
  last = { region, position };
  return region;
}

// Stores the user's current position. If this fails, they keep their neighborhood.
export async function move() {
  const position = isDemo ? ui.place.value : await askBrowser();
  await lookUp(position);
  store('position', position);
}

async function lookUp(position) {
  const { regions } = await request('GET', `/geo/lookup?${position}`);
  if (regions.length === 0) throw new Error("Your position is outside this shop's neighborhoods.");
  return regions[0];
}

function askBrowser() {
  return new Promise((resolve, reject) => {
    const succeed = ({ coords }) => resolve(`lon=${coords.longitude}&lat=${coords.latitude}`);
    const fail = () => reject(new Error('Your position is not available. ' +
      'Allow this site to use your location in your browser and device, and try again.'));
    const options = { maximumAge: 60_000, timeout: 20_000 };
    navigator.geolocation.getCurrentPosition(succeed, fail, options);
  });
}

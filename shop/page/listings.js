// This file searches the listings, and shows each with the buttons that the user may press.

import { request, user } from './api.js';
import { chatAbout } from './chat.js';
import { won } from './money.js';
import { everywhere, findRegion, move, recallRegion } from './place.js';
import { editListing } from './sell.js';
import {
  action, button, element, inTurns, row, showError, showRows, showStatus, ui,
} from './ui.js';
import { buy } from './wallet.js';

let words = ''; // of the last search; the field's text may be half typed
let pages = 1;

// Returns the heading and the search's parameters for the chosen scope.
async function readScope() {
  if (ui.scope.value === 'own') return ['My listings', { seller: user }];
  if (ui.scope.value === 'all') return ['For sale in all neighborhoods', {}];
  const region = await recallRegion();
  const filter = region === everywhere ? {} : { region: `${region.id},${everywhere.id}` };
  return [`For sale in ${region.name}`, filter];
}

// An update loads all shown pages again, so that sold listings disappear.
export const updateListings = inTurns(ui.listingsNote, async () => {
  const [heading, filter] = await readScope();
  const query = new URLSearchParams({ q: words, ...filter, sort: 'newest', limit: 100 });
  const listings = [];
  let page;
  for (let count = 0; count < pages; count++) {
    page = await request('GET', `/search/search?${query}`);
    listings.push(...page.items.map((hit) => hit.document));
    if (!page.next) break;
    query.set('cursor', page.next);
  }
  ui.region.textContent = heading;
  ui.more.hidden = !page.next;
  showRows(ui.listings, listings, createRow);
});

function createRow(listing) {
  const { id, title, body, price, seller = 'the shop' } = listing;
  const buttons = [];
  const add = (label, work) => buttons.push(button(label, work));
  if (seller === user) {
    const key = encodeURIComponent(id.slice(user.length + 1));
    add('Edit', () => editListing(key, listing));
    add('Delete', () => remove(title, `/shop/listings/${key}`));
  } else if (!ui.admin.hidden) { // A chat or a purchase would reveal the administrator's login.
    add('Remove', () => remove(title, `/search/documents/${encodeURIComponent(id)}`));
  } else {
    add('Chat', () => chatAbout(id));
    if (price) add('Buy', () => buy(listing).finally(updateListings));
  }
  const created = row(title, [`${price ? won(price) : 'Free'} · ${seller}`], ...buttons);
  if (body?.trim()) created.append(element('details', {}, element('summary', {}, body)));
  return created;
}

async function remove(title, path) {
  if (!confirm(`Take this listing off the market?\n\n${title}`)) return;
  await request('DELETE', path).finally(updateListings);
}

// Search rejects operators such as * and OR, lone Hangul letters, and more than 32 words or 500
// bytes. A pasted title can have all of those, so this keeps only its words, as search splits them.
function toQuery(text) {
  const plain = text.replace(/\p{sc=Hangul}+/gu, (letters) => letters.normalize())
    .replace(/[\p{Z}\p{P}\p{S}\p{C}\uFE0F\u1100-\u11FF\u3164-\u318E]/gu, ' ')
    .replace(/([ㄱ-ㅣ])\1+|[ㄱ-ㅣ](?![자형])/gu, ' ') // Keep a shape, such as ㄱ자 (L-shaped).
    .replace(/[\p{sc=Hangul}\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}ー]+/gu, ' $& ')
    .replace(/[A-ZＡ-Ｚ]/g, (letter) => letter.toLowerCase());
  const kept = plain.trim().split(/ +/, 32);
  while (new Blob([kept.join(' ')]).size > 500) kept.pop();
  return kept.join(' ') || (text.trim() && '?'); // An empty query would find everything.
}

// This does not wait for the result, so the button never ignores a second search.
function search() {
  words = toQuery(ui.search.q.value);
  pages = 1;
  ui.listingBox.scrollTop = 0;
  updateListings();
}

function searchNearby() {
  ui.scope.value = 'nearby';
  search();
}

ui.search.onsubmit = action(search);
ui.scope.onchange = () => {
  ui.search.reset(); // Otherwise an earlier search would hide some of the user's own listings.
  search();
};
ui.move.onclick = action(() => move().then(searchNearby));
ui.place.onchange = () => move().then(searchNearby, showError);
addEventListener('listingschange', updateListings);

ui.more.onclick = action(() => {
  ui.listings.lastChild.focus({ preventScroll: true }); // New rows push the button out of sight.
  pages++;
  return updateListings();
});

ui.samples.onclick = action(async () => {
  await request('POST', '/demo/samples', { region: (await findRegion()).id });
  showStatus('Each sample is sold once in each neighborhood. Their seller never replies.');
  ui.search.reset();
  searchNearby();
});

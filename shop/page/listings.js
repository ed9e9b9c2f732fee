// This file searches the listings, and shows each with the buttons that the user may press.

import { loadRole } from './admin.js';
import { request, user } from './api.js';
import { chatAbout } from './chat.js';
import { priceTag } from './money.js';
import { everywhere, findRegion, move, recallRegion } from './place.js';
import { closeEdit, editListing } from './sell.js';
import {
  action, announceChange, button, element, inTurns, isolated, row, showError, showRows, showStatus,
  showWaiting, ui,
} from './ui.js';
import { buy } from './wallet.js';

let words = ''; // of the last search; the field's text may be half typed

// The query, its listings, the cursor after them, and whether "Show more" has extended them. A
// search replaces this object, so a late response changes only an object that is no longer used.
let result = {};

// Returns the heading and the search's parameters for the chosen scope.
async function readScope() {
  if (ui.scope.value === 'own') return ['My listings', { seller: user }];
  if (ui.scope.value === 'all') return ['For sale in all neighborhoods', {}];
  const region = await recallRegion();
  const filter = region === everywhere ? {} : { region: `${region.id},${everywhere.id}` };
  return [`For sale in ${region.name}`, filter];
}

export const updateListings = inTurns(ui.listingsNote, async () => {
  await loadRole(); // The scope and the buttons depend on it.
  const [heading, filter] = await readScope();
  const query = new URLSearchParams({ q: words, ...filter, sort: 'newest' }).toString();
  if (query !== result.query) result = { query };
  const shown = result;
  if (shown.wantsMore) await loadNextPage(shown);
  else if (shown.isExtended) await loadShownPages(shown);
  else Object.assign(shown, await getPage(query));
  ui.region.textContent = heading;
  ui.more.hidden = !shown.next;
  showRows(ui.listings, shown.listings, createRow);
});

async function getPage(query, cursor = '', limit = 100) {
  const path = `/search/search?${query}&limit=${limit}&cursor=${cursor}`;
  const { items, next } = await request('GET', path);
  return { listings: items.map((hit) => hit.document), next };
}

async function loadNextPage(shown) {
  shown.wantsMore = false;
  if (!shown.next) return;
  const { listings, next } = await getPage(shown.query, shown.next);
  Object.assign(shown, { listings: [...shown.listings, ...listings], next, isExtended: true });
}

// Loads everything above the cursor again, so that sold listings disappear, and new ones push none
// out. The last shown listing may be gone, so the one after the cursor marks the end.
async function loadShownPages(shown) {
  const [following] = shown.next ? (await getPage(shown.query, shown.next, 1)).listings : [];
  const listings = [];
  let page = {};
  let end;
  do {
    page = await getPage(shown.query, page.next);
    listings.push(...page.listings);
    end = listings.findIndex(({ id }) => id === following?.id);
  } while (page.next && end < 0);
  if (end < 0) Object.assign(shown, { listings, next: undefined });
  else shown.listings = listings.slice(0, end);
}

function createRow(listing) {
  const { id, title, body, price, seller = 'the shop' } = listing;
  const buttons = [];
  const add = (label, work) => buttons.push(button(label, work));
  if (seller === user) {
    const key = encodeURIComponent(id.slice(user.length + 1));
    add('Edit', () => editListing(key, listing));
    add('Delete', () => remove(listing, `/shop/listings/${key}`));
  } else if (!ui.admin.hidden) { // A chat or a purchase would reveal the administrator's login.
    add('Remove', () => remove(listing, `/search/documents/${encodeURIComponent(id)}`));
  } else {
    add('Chat', () => chatAbout(id));
    if (price) add('Buy', () => buy(listing).finally(announceChange));
  }
  const created = row(title, [`${priceTag(price)} · ${seller}`], ...buttons);
  if (body?.trim()) created.append(element('details', {}, element('summary', {}, body)));
  return created;
}

async function remove({ id, title }, path) {
  if (!confirm(`Take this listing off the market?\n\n${title}`)) return;
  await showWaiting('Removing the listing…', request('DELETE', path)).finally(announceChange);
  closeEdit(id);
  showStatus(isolated(title), ' is off the market.');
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
  result = {};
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
addEventListener('newlisting', () => { // A search would hide it.
  if (toQuery(ui.search.q.value) === words) ui.search.reset();
  words = '';
  ui.listingBox.scrollTop = 0;
});

ui.more.onclick = action(() => {
  ui.listings.lastChild.focus({ preventScroll: true }); // New rows push the button out of sight.
  result.wantsMore = true;
  return updateListings();
});

ui.samples.onclick = action(async () => {
  await request('POST', '/demo/samples', { region: (await findRegion()).id });
  showStatus('You can buy each sample once per neighborhood. Its seller does not reply in chat.');
  ui.search.reset();
  searchNearby();
});

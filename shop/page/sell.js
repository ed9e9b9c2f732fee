// This file has the form that creates or edits a listing.

import { onCode, request, user } from './api.js';
import { checkLength } from './errors.js';
import { parseAmount } from './money.js';
import { findRegion } from './place.js';
import { action, element, showStatus, ui } from './ui.js';

// The form keeps one key until it is saved or canceled. So neither a retry nor a correction after
// an error lists an item twice, and an edit keeps the listing's conversations.
let key;
let isEdit = false;

function startListing(editedKey) {
  key = editedKey;
  isEdit = editedKey !== undefined;
  ui.sellHeading.textContent = isEdit ? 'Edit your listing' : 'Sell an item';
  ui.save.textContent = isEdit ? 'Save' : 'Sell';
  ui.cancel.hidden = !isEdit;
}

export function editListing(editedKey, { title, body, price }) {
  const form = ui.sell;
  if (form.inert) throw new Error('Wait until your previous listing is saved.');
  const hasText = form.item.value || form.price.value || form.description.value;
  if (hasText && !confirm('Discard the listing that you have not saved?')) return;
  startListing(editedKey);
  form.item.value = title;
  form.price.value = price ?? 0;
  form.description.value = body ?? '';
  form.item.focus({ preventScroll: true });
  form.scrollIntoView({ block: 'nearest' });
}

const getStored = () => request('GET', `/search/documents/${user}:${key}`);

// An edited listing stays in its region, unless the current borders lack that.
async function put(listing) {
  const putIn = (region) => request('PUT', `/shop/listings/${key}`, { ...listing, region });
  const putHere = () => findRegion().then(({ id }) => putIn(id));
  if (!isEdit) return putHere();
  const { region } = await getStored(); // This throws if the listing is gone, so it stays gone.
  return putIn(region).catch(onCode('region-unknown', putHere));
}

// A retry can get an error, such as a 429, although an earlier attempt has succeeded.
async function throwUnlessStored(error, { title, body, price }) {
  if (!error.status) throw error; // The page has not sent it.
  const stored = await getStored().catch(() => ({}));
  if (stored.title !== title || stored.price !== price || (stored.body ?? '') !== body) throw error;
}

ui.sell.onsubmit = action(async (form) => {
  const title = form.item.value;
  const listing = { title, body: form.description.value, price: parseAmount(form.price.value) };
  checkLength('description', listing.body, 4096); // as in shop.go
  key ??= crypto.randomUUID();
  form.inert = true; // The reset would erase any text that is typed in the meantime.
  try {
    await put(listing).catch((error) => throwUnlessStored(error, listing));
  } finally {
    form.inert = false;
  }
  showStatus(element('bdi', {}, title), isEdit ? ' is saved.' : ' is for sale.');
  form.reset();
  dispatchEvent(new Event('listingschange'));
});

ui.sell.onreset = () => startListing();

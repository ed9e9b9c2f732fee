// This file has the form that creates or edits a listing.

import { onCode, request, user } from './api.js';
import { checkLength } from './errors.js';
import { parseAmount, won } from './money.js';
import { findRegion } from './place.js';
import { action, element, showStatus, ui } from './ui.js';

// The form keeps one key until it is saved or canceled. So neither a retry nor a correction after
// an error lists an item twice, and an edit keeps the listing's conversations.
let key;
let edited; // the listing that the form replaces, as the user has seen it

function startListing(editedKey, listing) {
  key = editedKey;
  edited = listing;
  ui.sellHeading.textContent = edited ? 'Edit your listing' : 'Sell an item';
  ui.save.textContent = edited ? 'Save' : 'Sell';
  ui.cancel.hidden = !edited;
}

export function editListing(editedKey, listing) {
  const form = ui.sell;
  if (form.inert) throw new Error('Wait until your previous listing is saved.');
  const hasText = form.item.value || form.price.value || form.description.value;
  if (hasText && !confirm('Discard the listing that you have not saved?')) return;
  startListing(editedKey, listing);
  form.item.value = listing.title;
  form.price.value = listing.price ?? 0;
  form.description.value = listing.body ?? '';
  form.item.focus({ preventScroll: true });
  form.scrollIntoView({ block: 'nearest' });
}

const getStored = () => request('GET', `/search/documents/${user}:${key}`);

// An edited listing stays in its region, unless the current borders lack that.
function put(listing) {
  const putIn = (region) =>
    request('PUT', `/shop/listings/${key}`, { ...listing, region, version: edited?.version });
  const putHere = () => findRegion().then(({ id }) => putIn(id));
  if (!edited) return putHere();
  return putIn(edited.region)
    .catch(onCode('region-unknown', putHere))
    .catch(onCode('listing-changed', () => askToReplace(listing)));
}

// Shows what the listing has become, for example in another window, before the form replaces that.
async function askToReplace(listing) {
  dispatchEvent(new Event('listingschange'));
  const stored = await getStored();
  const question = 'This listing has changed since you pressed Edit. Replace it with your text?';
  if (!confirm(`${question}\n\n${stored.title}\n${won(stored.price ?? 0)}\n${stored.body ?? ''}`)) {
    throw new Error('The listing has changed, so your text is not saved. ' +
      'Press Save to replace the listing, or Cancel to keep it.');
  }
  edited = stored;
  return put(listing);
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
  showStatus(element('bdi', {}, title), edited ? ' is saved.' : ' is for sale.');
  form.reset();
  dispatchEvent(new Event('listingschange'));
});

ui.sell.onreset = () => startListing();

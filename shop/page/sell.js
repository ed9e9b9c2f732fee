// This file has the form that creates or edits a listing.

import { onCode, recall, request, store, user } from './api.js';
import { checkLength } from './errors.js';
import { parseAmount, won } from './money.js';
import { findRegion } from './place.js';
import { announceChange, inTurns, isolated, showStatus, submission, ui } from './ui.js';

const form = ui.sell;
const fields = [form.item, form.price, form.description];

// The form keeps one key until it is saved or canceled. So neither a retry nor a correction after
// an error lists an item twice, and an edit keeps the listing's conversations.
let key;
let edited; // the listing that the form replaces, as the user has seen it

const readTexts = () => fields.map(({ value }) => value);
const textsOf = (listing) =>
  listing ? [listing.title, String(listing.price ?? 0), listing.body ?? ''] : ['', '', ''];
const hasTextOf = (listing) => textsOf(listing).every((text, i) => text === fields[i].value);
const isChanged = () => !hasTextOf(edited);
const storeDraft = () => store('listing', isChanged() && { key, edited, texts: readTexts() });

function showDraft(draft) {
  ({ key, edited } = draft);
  (draft.texts ?? textsOf(edited)).forEach((text, i) => (fields[i].value = text));
  ui.sellHeading.textContent = edited ? 'Edit your listing' : 'Sell an item';
  ui.save.textContent = edited ? 'Save' : 'Sell';
  if (!edited && document.activeElement === ui.cancel) ui.save.focus();
  ui.cancel.hidden = !edited;
  ui.sellNote.textContent = '';
  storeDraft();
}

export function editListing(editedKey, listing) {
  if (form.ariaBusy) throw new Error('Wait until your previous listing is saved.');
  if (isChanged() && !confirm('Discard the listing that you have not saved?')) return;
  showDraft({ key: editedKey, edited: listing });
  form.item.focus({ preventScroll: true });
  form.scrollIntoView({ block: 'nearest' });
}

export function closeEdit(id) {
  if (edited?.id === id && !form.ariaBusy) showDraft({});
}

const getStored = () => request('GET', `/search/documents/${user}:${key}`);

function showSaved() {
  showStatus(isolated(form.item.value), edited ? ' is saved.' : ' is for sale.');
  if (!edited) dispatchEvent(new Event('newlisting'));
  showDraft({});
  announceChange();
}

// Compares the form with the shop. An edited listing may be gone, and an attempt to save may have
// succeeded although a reload or an error has hidden its response.
export const updateSellForm = inTurns(ui.sellNote, async () => {
  const checkedKey = key;
  if (!key) return;
  const stored = await getStored().catch(onCode('unknown', () => undefined));
  if (key !== checkedKey || form.ariaBusy) return;
  if (edited && !stored) {
    if (isChanged()) throw new Error('This listing is sold or deleted. It can no longer change.');
    showDraft({});
  } else if (stored && isChanged() && hasTextOf(stored)) {
    showSaved();
  } else if (stored && !edited) {
    showDraft({ key, edited: stored, texts: readTexts() });
    showStatus(isolated(stored.title), ' is for sale, so the form now edits that listing.');
  }
});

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
  announceChange();
  const stored = await getStored();
  const question = 'This listing has changed since you pressed Edit. Replace it with your text?';
  if (!confirm(`${question}\n\n${stored.title}\n${won(stored.price ?? 0)}\n${stored.body ?? ''}`)) {
    throw new Error('The listing has changed, so your text is not saved. ' +
      'Press Save to replace the listing, or Cancel to keep it.');
  }
  edited = stored;
  return put(listing);
}

form.onsubmit = submission('Saving your listing…', async () => {
  const price = parseAmount(form.price.value);
  checkLength('description', form.description.value, 4096); // as in shop.go
  const isFirstPress = !key;
  key ??= crypto.randomUUID();
  form.price.value = price;
  storeDraft();
  try {
    await put({ title: form.item.value, body: form.description.value, price });
    showSaved();
  } catch (error) {
    announceChange();
    if (edited || error.code !== 'listing-sold') throw error;
    showDraft(isFirstPress ? {} : { texts: readTexts() }); // The next item needs a new key.
    showStatus('An earlier attempt has listed your item, and it is already sold.',
      isFirstPress ? '' : ' If the form now has another item, press Sell again.');
  }
});

ui.cancel.onclick = () => closeEdit(edited.id);
form.oninput = storeDraft;
addEventListener('pagehide', () => isChanged() && storeDraft()); // Another tab may replace it.
addEventListener('listingschange', updateSellForm);
if (recall('listing')) showDraft(recall('listing'));

// Requests to the market and to the other services.
'use strict';

// viewer.user is the caller's ID. Open mode has no login, so the page sends that ID in the
// X-User header.
const viewer = { user: '', openMode: false };

// api returns the JSON response to a request. If the request fails, it throws an Error that has the
// response's status and problem code. Both are missing if there was no response.
async function api(method, path, json, headers = {}) {
  if (viewer.openMode) headers = { ...headers, 'X-User': viewer.user };
  const response = await sendRequest(method, path, { json, headers });
  await requireOK(response);
  return response.json();
}

const newIdempotencyKey = () => crypto.getRandomValues(new Uint32Array(4)).join('-');

const listingPath = (id) => `listings/${encodeURIComponent(id)}`;
const getListing = (id) => api('GET', listingPath(id));

// changeListing sends a request that changes a listing. The request fails with the problem code
// listing-changed if the market has a newer version than the given listing.
function changeListing(listing, method, subpath, json) {
  const headers = { 'If-Match': `"${listing.version}"` };
  return api(method, listingPath(listing.id) + subpath, json, headers);
}

// editListing changes some fields of a listing's offer. PUT replaces the entire offer, so the
// request has the unchanged fields too.
function editListing(listing, changes) {
  const { title, text, price, category, photos, lon, lat, status } = listing;
  const offer = { title, text, price, category, photos, lon, lat, status, ...changes };
  return changeListing(listing, 'PUT', '', offer);
}

// getBalance returns the amount that the user can spend, which is 0 if they have no account yet.
async function getBalance() {
  const { items } = await api('GET', '/pay/accounts');
  const account = items.find(({ id }) => id === `acct_${viewer.user}:${CURRENCY}`);
  return Number(account?.available.amount ?? 0);
}

// hasService reports whether the gateway has a service. Optional features depend on it.
const hasService = async (name) => (await siteHeader.services).has(name);

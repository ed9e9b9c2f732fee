// The item that a room is about. A member of the room supplies the item's picture and link, so
// neither is trusted. The item's price and status come only from the service that the link points
// to.
'use strict';

// parseWebURL resolves a URL or a path. It returns undefined unless the result is HTTP or HTTPS.
function parseWebURL(text) {
  if (typeof text !== 'string' || !text || !URL.canParse(text, location.href)) return undefined;
  const url = new URL(text, location.href);
  return ['http:', 'https:'].includes(url.protocol) ? url : undefined;
}

const isSameOrigin = (url) => url?.origin === location.origin;

// itemImageOf returns the URL of the item's picture, or ''. A chat request shows no picture from
// another site, because fetching the picture would reveal to that site that the user has seen the
// request.
function itemImageOf(room) {
  const url = parseWebURL(room.item?.image);
  const allowed = isSameOrigin(url) || (url?.protocol === 'https:' && !room.request);
  return allowed ? url.href : '';
}

// itemLinkOf returns the URL of the item's page on this site, or ''.
function itemLinkOf(room) {
  if (!room.item) return '';
  const url = parseWebURL(room.data.url);
  if (url) return isSameOrigin(url) ? url.href : '';
  // Older rooms of the market have no data.url. Build the link from the item's ID instead, if that
  // has the form of a listing ID (16 hex digits).
  const isListing = services.has('market') && /^[0-9a-f]{16}$/.test(room.item.id);
  return isListing ? `${services.get('market')}#l/${room.item.id}` : '';
}

const itemTitleOf = (room) => room.currentItem?.title ?? room.item?.title;

// refreshItem fetches the current title, price and status of a room's item. If that fails, it
// clears them, because an outdated status would mislead the user.
async function refreshItem(room) {
  const link = room && parseWebURL(itemLinkOf(room));
  // The first segment of the link's path is the name of the service.
  const service = link && services.get(link.pathname.split('/')[1]);
  if (!service) return;
  const headers = hasSession ? {} : { 'X-User': me };
  const loading = sendRequest('GET', service + pathOf('chat-items', room.item.id), { headers })
    .then((response) => (response.ok ? response.json() : undefined))
    .catch(() => undefined);
  room.loadingItem = loading;
  const item = await loading;
  if (room.loadingItem !== loading) return; // a later request has started
  room.currentItem = item;
  render();
}

addEventListener('focus', () => refreshItem(currentRoom()));

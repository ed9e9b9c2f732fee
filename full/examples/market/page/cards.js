// A grid of listings with a "Show more" button.
'use strict';

const PAGE_SIZE = 20;
const MAX_RESTORED_PAGES = 25;

// statusBadge returns the badge that shows a listing's status, or null if the listing is simply for
// sale.
function statusBadge({ status, purchase, reservation, refund }) {
  if (status === 'on_sale' && !refund) return null;
  let key = status;
  if (reservation?.expired && !purchase) {
    key = 'paymentExpired';
  } else if (purchase?.status === 'refunded' || (refund && !purchase && !reservation)) {
    key = 'refunded';
  } else if (status === 'reserved' && purchase?.status === 'held') {
    key = purchase.cancel_requested_at ? 'cancelRequested' : 'paid';
  } else if (status === 'reserved' && reservation?.buyer === viewer.user) {
    key = 'reservedForYou';
  }
  return make('span', { className: 'status' }, t(key));
}

// agreedPrice returns the price of the purchase or reservation, or else the listed price. Other
// users always get the listed price, because the market sends a listing's purchase and reservation
// only to the buyer and the seller.
const agreedPrice = (listing) => (listing.purchase ?? listing.reservation ?? listing).price;

function listingCard(listing, isGuess) {
  const facts = joinFacts(
    isGuess && t('guess'),
    placeName(listing.region),
    formatAge(listing.lifted_at),
  );
  const link = make(
    'a',
    { href: `#l/${listing.id}`, 'data-key': listing.id },
    picture(listing.photos[0], 320),
    statusBadge(listing),
    make('strong', {}, listing.title),
    make('span', { className: 'price' }, formatPrice(agreedPrice(listing))),
    make('span', { className: 'soft small' }, facts),
  );
  return make('li', {}, link);
}

// listingCards calls GET /listings with the given parameters, and returns the elements that show
// the results. It stores the number of loaded pages in the URL, so that the same cards appear after
// a reload or after the user goes back.
async function listingCards(parameters, emptyText) {
  const { path, query } = currentRoute();
  const list = make('ul', { className: 'cards' });
  const seen = new Set(); // a listing that is bumped between two requests can be on both pages
  let pages = 0;
  let last;

  const loadPage = async () => {
    const address = withQuery('listings', { ...parameters, limit: PAGE_SIZE, cursor: last?.next });
    last = await api('GET', address);
    pages++;
    for (const listing of last.items.filter(({ id }) => !seen.has(id))) {
      seen.add(listing.id);
      list.append(listingCard(listing, last.guesses?.includes(listing.id)));
    }
  };
  const more = actionButton('more', async () => {
    const firstNew = seen.size;
    await loadPage();
    if (!list.isConnected || !showsCurrentEntry()) return;
    replaceHash(withQuery(`#${path}`, { ...query, pages }));
    list.children[firstNew]?.firstChild.focus({ preventScroll: true });
    more.hidden = !last.next;
  });

  const wantedPages = Math.min(Number(query.pages) || 1, MAX_RESTORED_PAGES);
  do {
    await loadPage();
  } while (last.next && pages < wantedPages);

  if (seen.size === 0 && !last.next) return [make('p', { className: 'soft' }, emptyText)];
  more.hidden = !last.next;
  return [last.corrected && make('p', { className: 'soft' }, t('similar')), list, more];
}

// The screen of one listing: #l/ID. buying.js and selling.js provide its notes and actions.
'use strict';

const REFRESH_MS = 10_000;

async function listingScreen({ id, signal }) {
  let listing;
  try {
    listing = await getListing(id);
  } catch (error) {
    if (error.code !== 'listing-unknown') throw error;
    return [heading(t('listingGone')), note(t('listingGoneWhy')), linkButton('browse', '#')];
  }
  const buyer = (listing.purchase ?? listing.reservation)?.buyer;
  await loadPeople([listing.seller, buyer].filter(Boolean));
  const panel = listing.seller === viewer.user ? sellerPanel : buyerPanel;
  const { notes, actions } = await panel(listing);
  watchListing(listing, signal);

  const about = make(
    'div',
    { className: 'about' },
    statusBadge(listing),
    heading(listing.title),
    priceLine(listing),
    factsLine(listing),
    listing.text && make('p', { className: 'text' }, listing.text),
    [...endingNotes(listing), ...notes].filter(Boolean).map(note),
    actionRows(actions.filter(Boolean)),
  );
  return [make('article', { className: 'listing' }, gallery(listing), about)];
}

// actionRows arranges the action buttons in two rows. The first has the next steps of a purchase,
// and stays visible above the tab bar on a phone. The second has the other actions. An empty row is
// omitted.
function actionRows(actions) {
  const isNextStep = (action) => action.matches('.main-button, [data-key=chat], [data-key=pay]');
  const nextSteps = actions.filter(isNextStep);
  const others = actions.filter((action) => !isNextStep(action));
  return [
    nextSteps.length > 0 && make('div', { className: 'actions next-steps' }, nextSteps),
    others.length > 0 && make('div', { className: 'actions' }, others),
  ];
}

// endingNotes explains a listing that was removed or refunded, or whose seller or buyer is gone.
function endingNotes({ deleted_by: deletedBy, seller_gone: sellerGone, purchase }) {
  return [
    deletedBy === 'operator' && t('removedByOperator'),
    deletedBy === 'seller' && !sellerGone && t('removedBySeller'),
    sellerGone && t('sellerGone'),
    purchase && personOf(purchase.buyer).gone && t('buyerGone'),
    purchase?.refunded && t('wasRefunded', formatMoney(purchase.refunded)),
  ];
}

function priceLine(listing) {
  const price = agreedPrice(listing);
  const listed = price !== listing.price && t('listedAt', formatPrice(listing.price));
  return make(
    'p',
    {},
    make('span', { className: 'price' }, formatPrice(price)),
    listed && make('span', { className: 'soft' }, ` ${listed}`),
  );
}

function factsLine({ seller, region, category, lifted_at: bumpedAt }) {
  const href = `#seller/${encodeURIComponent(seller)}`;
  return make(
    'p',
    { className: 'soft' },
    make('a', { href, 'data-key': 'seller' }, displayName(seller)),
    ` · ${joinFacts(placeName(region), categoryName(category), formatAge(bumpedAt))}`,
  );
}

// watchListing redraws the screen when the listing changes. It checks every few seconds, and when
// the user returns to the tab. It does not redraw while a confirmation dialog is open, because that
// dialog is about the version that the user saw.
function watchListing(shown, signal) {
  if (signal.aborted) return;
  const check = async () => {
    if (document.hidden) return;
    const changed = await getListing(shown.id).then(
      (latest) => JSON.stringify(latest) !== JSON.stringify(shown),
      (error) => error.code === 'listing-unknown',
    );
    if (changed && !signal.aborted && !$('confirm-dialog').open) redraw();
  };
  const timer = setInterval(check, REFRESH_MS);
  signal.addEventListener('abort', () => clearInterval(timer));
  document.addEventListener('visibilitychange', check, { signal });
}

// thenRedraw runs an action on a listing and then shows the listing's current state. It redraws
// after a failure too, because an action usually fails when the listing has changed.
async function thenRedraw(action) {
  const { hash } = location;
  try {
    await action();
  } finally {
    if (location.hash === hash) await redraw();
  }
}

const listingButton = (key, action, className) =>
  actionButton(key, () => thenRedraw(action), className);

const roomAddress = (room) => `/chat/#room=${encodeURIComponent(room)}`;

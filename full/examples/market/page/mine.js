// The screens with one user's listings: #mine, #bought and #seller/ID.
'use strict';

// myItems returns the screen with the user's listings or purchases. The parameter "list" is 'mine'
// or 'bought', which is both a query parameter of GET /listings and the screen's name.
async function myItems(list, emptyText) {
  const tab = (name) => {
    const link = linkButton(name, `#${name}`);
    link.ariaCurrent = name === list ? 'page' : null;
    return link;
  };
  const sell = linkButton('sell', '#sell');
  sell.classList.add('main-button');
  return [
    make('div', { className: 'title-row' }, heading(t('myItems')), sell),
    make('nav', { className: 'chips', ariaLabel: t('myItems') }, tab('mine'), tab('bought')),
    ...(await listingCards({ [list]: true }, emptyText)),
  ];
}

const mineScreen = () => myItems('mine', t('nothingListed'));
const boughtScreen = () => myItems('bought', t('nothingBought'));

async function sellerScreen({ id }) {
  const [cards] = await Promise.all([
    listingCards({ seller: id }, t('noListings')),
    loadPeople([id]),
  ]);
  return [heading(t('listingsBy', displayName(id))), ...cards];
}

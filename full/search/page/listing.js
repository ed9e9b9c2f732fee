// Builds the row for one search result, and the details that appear when the row is opened.
'use strict';

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;
const timeUnits = [
  ['year', 365 * dayMs],
  ['month', 30 * dayMs],
  ['day', dayMs],
  ['hour', hourMs],
  ['minute', minuteMs],
];
const relativeTimeFormat = new Intl.RelativeTimeFormat(locale, { numeric: 'auto' });

// formatAge formats a time relative to now in the largest unit that fits, such as "3 days ago".
function formatAge(time) {
  const ageMs = Date.now() - Date.parse(time);
  const [unit, unitMs] = timeUnits.find(([, ms]) => Math.abs(ageMs) >= ms) ?? timeUnits.at(-1);
  return relativeTimeFormat.format(-Math.trunc(ageMs / unitMs), unit);
}

// highlight returns the nodes for a text that the API has split into fragments. The fragments at
// odd indexes match the query.
const highlight = (fragments) =>
  fragments.map((fragment, i) => (i % 2 ? make('mark', {}, fragment) : fragment));

function priceText(price) {
  if (price === undefined) return '';
  return price === 0 ? t('free') : formatPrice(price);
}

// describeResult returns the line under a result's title, with its place, age and category.
function describeResult({ document: listing, km, guess, lacks, more_by_seller: moreBySeller }) {
  const parts = [
    guess && t('similarResult'),
    regions.get(listing.region)?.name || listing.region,
    km !== undefined && `${km.toFixed(1)} km`,
    formatAge(listing.created_at),
    listing.category,
    lacks && t('missingWords', lacks.join(', ')),
    moreBySeller && t('moreBySeller', moreBySeller),
  ];
  return parts.filter(Boolean).join(' · ');
}

// listingNode returns the row of a search result. Its details are built when it is first opened.
function listingNode(result) {
  const { document: listing, highlights = {} } = result;
  const region = regions.get(listing.region);
  const summary = make(
    'summary',
    {},
    make('h3', {}, highlight(highlights.title ?? [listing.title])),
    make('span', { className: 'price' }, priceText(listing.price)),
    make(
      'p',
      { className: 'about', title: region ? regionLabel(region) : '' },
      describeResult(result),
    ),
    listing.body &&
      make('p', { className: 'excerpt' }, highlight(highlights.body ?? [listing.body])),
  );
  const details = make('details', {}, summary);
  details.ontoggle = () => {
    if (details.open && !details.querySelector('.listing-details'))
      details.append(listingDetails(listing));
  };
  return make('li', {}, details);
}

function listingDetails(listing) {
  const timeFormat = { dateStyle: 'medium', timeStyle: 'short' };
  const facts = {
    ...listing.fields,
    [t('posted')]: new Date(listing.created_at).toLocaleString(locale, timeFormat),
    id: listing.id,
  };
  return make('div', { className: 'listing-details' }, listing.body, definitionList(facts));
}

// definitionList returns a dl element with the keys and values of an object.
function definitionList(facts) {
  const nodes = Object.entries(facts).flatMap(([name, value]) => [
    make('dt', {}, name),
    make('dd', {}, value),
  ]);
  return make('dl', {}, nodes);
}

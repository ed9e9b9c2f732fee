// Formats prices, and chooses the ranges of the price filter. The API uses minor units, such as
// cents. The page and its URL use major units, such as dollars.
'use strict';

let currency; // { code, decimals }, undefined until the first search response

// setCurrency reads the currency from a search response. If the server has no CURRENCY setting,
// prices are shown in Korean won.
function setCurrency(response) {
  currency = response.currency ?? { code: 'KRW', decimals: 0 };
}

// formatMoney formats an amount in major units.
function formatMoney(amount, decimals) {
  return new Intl.NumberFormat(locale, {
    style: 'currency',
    currency: currency.code,
    minimumFractionDigits: decimals,
    maximumFractionDigits: decimals,
  }).format(amount);
}

// formatPrice formats a price in minor units. Dividing the price could cause rounding errors, so it
// passes a string such as "999e-2" to the formatter.
const formatPrice = (price) => formatMoney(`${price}e-${currency.decimals}`, currency.decimals);

// toMinorUnits converts a price range from the URL, such as 9.99..50, to the units of the API. A
// number with too many decimals stays unchanged, so that the server rejects it.
function toMinorUnits(range) {
  return range.replace(/(\d+)(?:\.(\d+))?/g, (number, integer, fraction = '') => {
    if (fraction.length > currency.decimals) return number;
    return integer + fraction.padEnd(currency.decimals, '0');
  });
}

// A currency's price step is the upper bound of its lowest price range. Each key here is a step,
// and its value lists the currencies with that step. All other currencies have a step of 10.
const currenciesByPriceStep = {
  100: 'CZK DKK EGP HKD INR MXN NOK PHP RUB SEK THB TRY TWD UAH ZAR',
  1_000: 'HUF ISK JPY KES LKR PKR RSD',
  10_000: 'ARS CLP COP KRW KZT NGN',
  100_000: 'IDR PYG UZS VND',
};

function priceStep() {
  for (const [step, codes] of Object.entries(currenciesByPriceStep)) {
    if (codes.includes(currency.code)) return Number(step);
  }
  return 10;
}

// priceRanges returns the choices of the price filter as [range in major units, label] pairs.
function priceRanges() {
  const step = priceStep();
  const smallestPrice = 1 / 10 ** currency.decimals;
  const between = (low, high) => [
    `${low}..${high}`,
    `${formatMoney(low, 0)} – ${numberFormat.format(high)}`,
  ];
  return [
    ['0', t('free')],
    [`${smallestPrice}..${step}`, t('upTo', formatMoney(step, 0))],
    between(step, 5 * step),
    between(5 * step, 10 * step),
    between(10 * step, 30 * step),
    [`${30 * step}..`, t('over', formatMoney(30 * step, 0))],
  ];
}

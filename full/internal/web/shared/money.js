// Formats pay's amounts, which are strings of minor units. Load it after base.js.
'use strict';

const noDecimals = 'BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX VND VUV XAF XOF XPF';
const threeDecimals = 'BHD IQD JOD KWD LYD OMR TND';

// decimalsOf returns the number of decimal places that ISO 4217 gives a currency.
function decimalsOf(currency) {
  if (noDecimals.includes(currency)) return 0;
  return threeDecimals.includes(currency) ? 3 : 2;
}

// toDecimal returns an amount as a number with a decimal point, such as "12.50".
function toDecimal({ amount, currency }) {
  const decimals = decimalsOf(currency);
  if (decimals === 0) return amount;
  const sign = amount.startsWith('-') ? '-' : '';
  const digits = amount.replace('-', '').padStart(decimals + 1, '0');
  return `${sign}${digits.slice(0, -decimals)}.${digits.slice(-decimals)}`;
}

function formatMoney(money, signDisplay = 'auto') {
  const decimals = decimalsOf(money.currency);
  return new Intl.NumberFormat(locale, {
    style: 'currency',
    currency: money.currency,
    minimumFractionDigits: decimals,
    maximumFractionDigits: decimals,
    signDisplay,
  }).format(toDecimal(money));
}

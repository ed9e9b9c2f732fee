// Reads the amounts that users type. Load it after shared/money.js.
'use strict';

// withPoint matches amounts with a decimal point, such as "1250.5", "1,250.50" and "1 250.50".
// withComma matches amounts with a decimal comma, such as "1250,5", "1.250,50" and "1 250,50".
const withPoint = /^(\d+|[1-9]\d{0,2}(?:,\d{3})+|[1-9]\d{0,2}(?:\s\d{3})+)(?:\.(\d+))?$/;
const withComma = /^(\d+|[1-9]\d{0,2}(?:\.\d{3})+|[1-9]\d{0,2}(?:\s\d{3})+),(\d+)$/;

// minorUnits converts the text that a user typed to an amount in minor units. It returns null if the
// text is not a valid amount in the currency. It also returns null if the text is ambiguous. For
// example, KWD has three decimals, so 1,250 could mean 1250 or 1.25.
function minorUnits(text, currency) {
  const decimals = decimalsOf(currency);
  // A full-width digit or mark is 0xfee0 code points above its ASCII equivalent.
  const toHalfWidth = (c) => String.fromCharCode(c.charCodeAt(0) - 0xfee0);
  let ascii = text.trim().replace(/[０-９．，]/g, toHalfWidth);
  if (currency === 'KRW') ascii = ascii.replace(/^[₩￦]|원$/g, '').trim();
  const matches = [withPoint, withComma]
    .map((pattern) => pattern.exec(ascii))
    .filter((match) => match && (match[2] ?? '').length <= decimals);
  if (matches.length !== 1) return null;
  const [, whole, fraction = ''] = matches[0];
  return (whole.replace(/\D/g, '') + fraction.padEnd(decimals, '0')).replace(/^0+(?=\d)/, '');
}

// readAmount returns the amount in an input element. If the text is not a positive amount, it focuses
// the element and throws an error.
function readAmount(input, currency) {
  const amount = minorUnits(input.value, currency);
  if (amount !== null && amount !== '0') return { amount, currency };
  input.focus();
  const decimals = decimalsOf(currency);
  if (amount === '0') throw new Error(t('notPositive'));
  if (decimals === 0) throw new Error(t('whole', currency));
  throw new Error(t('decimals', currency, decimals, (1250.5).toFixed(decimals)));
}

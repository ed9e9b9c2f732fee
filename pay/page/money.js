// Reads the amounts that users type. Load it after shared/money.js.
'use strict';

// These match 1250.5, 1,250.50 and 1 250.50, or 1250,5, 1.250,50 and 1 250,50.
const withPoint = /^(\d+|[1-9]\d{0,2}(?:,\d{3})+|[1-9]\d{0,2}(?:\s\d{3})+)(?:\.(\d+))?$/;
const withComma = /^(\d+|[1-9]\d{0,2}(?:\.\d{3})+|[1-9]\d{0,2}(?:\s\d{3})+),(\d+)$/;

// minorUnits converts typed text to minor units. It returns null if the text is not an amount in
// the currency, or is ambiguous like 1,250 KWD.
function minorUnits(text, currency) {
  const decimals = decimalsOf(currency);
  const toHalfWidth = (c) => String.fromCharCode(c.charCodeAt(0) - 0xfee0);
  const ascii = text.trim().replace(/[０-９．，]/g, toHalfWidth);
  const matches = [withPoint, withComma]
    .map((pattern) => pattern.exec(ascii))
    .filter((match) => match && (match[2] ?? '').length <= decimals);
  if (matches.length !== 1) return null;
  const [, whole, fraction = ''] = matches[0];
  return (whole.replace(/\D/g, '') + fraction.padEnd(decimals, '0')).replace(/^0+(?=\d)/, '');
}

// readAmount returns the positive amount in an input. Otherwise it focuses the input and throws.
function readAmount(input, currency) {
  const amount = minorUnits(input.value, currency);
  if (amount !== null && amount !== '0') return { amount, currency };
  input.focus();
  const decimals = decimalsOf(currency);
  if (amount === '0') throw new Error(t('notPositive'));
  if (decimals === 0) throw new Error(t('whole', currency));
  throw new Error(t('decimals', currency, decimals, (1250.5).toFixed(decimals)));
}

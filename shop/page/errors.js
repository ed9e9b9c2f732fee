// This file explains errors to the user. The API's own details are written for developers.

const explanations = {
  'account-unknown': 'There is no such wallet. A user gets one at their first visit.',
  'credentials-wrong': 'The login or the password is wrong, or this user is banned.',
  'document-invalid': "The item's name is blank, or the text has a control character.",
  'insufficient-funds': "You have insufficient funds. Ask the shop's administrator for a deposit.",
  'invitation-invalid': "To sign up, ask the shop's administrator for a new invitation link.",
  'listing-changed': 'The listing has changed, so you have paid nothing. Check it again.',
  'listing-sold': 'This item is already sold.',
  'login-invalid': 'A login can have only a-z and digits, and at most 64 of them.',
  'not-for-sale': 'This item cannot be bought at the moment. You have paid nothing.',
  'password-long': 'A password can have at most 256 characters.',
  'password-short': 'A password needs at least 15 characters.',
  'price-changed': 'The price has changed, so you have paid nothing. Check the listing again.',
  'quota-exceeded': 'You have too many listings, or too much text in them. Delete some first.',
  'reset-code-wrong': 'The login or the reset code is wrong, or the code is used or expired.',
  'switched-off': 'The administrator had switched this part of the shop off. Try again later.',
  'throttled': 'There were too many attempts. Wait a few minutes, and try again.',
  'unknown': 'This item is no longer for sale.',
  'user-unknown': 'There is no user with this login.',
};

export function explain({ status, code, message, isRetry }) {
  if (!status) return message; // The page has written it.
  const text = explanations[code] ?? `The shop could not do that (${code ?? status}). Try later.`;
  return isRetry && status >= 429 ? `${text} An earlier attempt may have worked.` : text;
}

export function checkLength(name, text, maxBytes) {
  const excess = 1 - maxBytes / new Blob([text]).size;
  if (excess > 0) throw new Error(`Shorten the ${name} by at least ${Math.ceil(100 * excess)}%.`);
}

// This file writes and reads amounts. The currency is also in shop.go.

export const currency = 'KRW';
const maxAmount = 1_000_000_000;

export const walletOf = (login) => `acct_${login}:${currency}`;
export const won = (amount) => `₩${BigInt(amount).toLocaleString('en')}`;
export const priceTag = (price) => (price ? won(price) : 'Free');

// A field of the type "number" would drop letters, and turn 3만 (30,000) into 3.
export function parseAmount(text) {
  const digits = text.trim().replace(/^[₩￦]\s*|\s*원$/, '');
  const amount = Number(digits.replaceAll(',', ''));
  if (!/^(\d+|[1-9]\d{0,2}(,\d{3})+)$/.test(digits) || amount > maxAmount) {
    throw new Error(`Write the amount in digits, as in 30000 or 30,000, up to ${won(maxAmount)}.`);
  }
  return amount;
}

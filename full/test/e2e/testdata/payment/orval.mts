// Makes a payment with orval's client. See TestDocumentedClientsPay.
import { transfer } from './pay.js';

declare const process: { env: Record<string, string> };
const { TOKEN, TO } = process.env;
const response = await transfer(
  { from: 'acct_minji:KRW', to: TO, amount: { amount: 700, currency: 'KRW' } },
  { 'Idempotency-Key': 'orval' },
  undefined,
  { headers: { Authorization: `Bearer ${TOKEN}` } },
);
if (response.status !== 201) throw new Error(JSON.stringify(response.data));
console.log(response.data.status, response.data.amount.amount);

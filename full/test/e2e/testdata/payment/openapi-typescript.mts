// Makes a payment with the types from openapi-typescript. See TestDocumentedClientsPay.
import createClient from 'openapi-fetch';
import type { paths } from './pay.js';

declare const process: { env: Record<string, string> };
const { PAY_URL, TOKEN, TO } = process.env;
const headers = { Authorization: `Bearer ${TOKEN}` };
const client = createClient<paths>({ baseUrl: PAY_URL, headers });
const { data, error } = await client.POST('/transfers', {
  params: { header: { 'Idempotency-Key': 'openapi-typescript' } },
  body: { from: 'acct_minji:KRW', to: TO, amount: { amount: 700, currency: 'KRW' } },
});
if (!data) throw new Error(JSON.stringify(error));
console.log(data.status, data.amount.amount);

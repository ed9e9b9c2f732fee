// Usage: node client.mjs URL
// Calls each small service through their gateway, with the types that were generated from its spec.
import createClient from 'openapi-fetch';
import type { paths } from './api.js';

declare const process: { argv: string[] };
const baseUrl = process.argv[2];
const anonymous = createClient<paths>({ baseUrl });
const body = { login: 'anna', password: 'sunny day in seoul' };
await anonymous.POST('/auth/signup', { body });
const login = await anonymous.POST('/auth/login', { body });

const headers = { Authorization: `Bearer ${login.data!.access_token}` };
const api = createClient<paths>({ baseUrl, headers });
const room = await api.POST('/chat/rooms', { body: { kind: 'group' } });
const message = await api.POST('/chat/rooms/{room}/messages', {
  params: { path: { room: room.data!.id } },
  body: { text: 'hello' },
});
const opened = await api.POST('/pay/accounts', {
  params: { header: { 'Idempotency-Key': '1' } },
  body: { user: 'anna', currency: 'KRW' },
});
const wallet = await api.GET('/pay/accounts/{account}', {
  params: { path: { account: opened.data!.id } },
});
const found = await api.GET('/search/search', { params: { query: { q: 'bike' } } });
const place = await api.GET('/geo/lookup', { params: { query: { lon: 127, lat: 37 } } });
const lines = await api.GET('/logs/search');
console.log(message.data!.text, wallet.data!.posted.amount, found.data!.items.length,
  place.error!.code, lines.error!.code);

// @ts-expect-error The types reject a field that does not exist.
message.data!.subject;

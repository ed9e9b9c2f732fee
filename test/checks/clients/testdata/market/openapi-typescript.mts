// This program sells an item with openapi-fetch. See TestSavedSpecGivesWorkingClients.
// It must need no cast, because a cast would hide a type that the spec gets wrong.
import createClient, { type Client } from 'openapi-fetch';
import type { components, paths } from './api.js';

type StreamEvent = components['schemas']['StreamEvent'];

declare const process: { env: Record<string, string> };
const baseUrl = process.env.GATEWAY_URL;
const maxLength = Number(process.env.MAX_LENGTH);

// Returns the body of a successful response.
function dataOf<T>({ data, error, response }: { data?: T; error?: unknown; response: Response }): T {
  if (data === undefined) throw new Error(`${response.url}: ${JSON.stringify(error)}`);
  return data;
}

function wantStatus(status: number, { error, response }: { error?: unknown; response: Response }) {
  if (response.status !== status) throw new Error(`${response.url}: ${JSON.stringify(error)}`);
}

async function balanceOf(api: Client<paths>, login: string) {
  const params = { path: { account: `acct_${login}:KRW` } };
  return dataOf(await api.GET('/pay/accounts/{account}', { params })).posted.amount;
}

// Returns a client for a new user, which sends a refreshed token.
async function signUp(login: string) {
  const anonymous = createClient<paths>({ baseUrl });
  const body = { login, password: 'sunny day in seoul' };
  wantStatus(202, await anonymous.POST('/auth/signup', { body }));
  const first = dataOf(await anonymous.POST('/auth/login', { body }));
  const second = dataOf(await anonymous.POST('/auth/oauth2/token', {
    body: { grant_type: 'refresh_token', refresh_token: first.refresh_token },
  }));
  const headers = { Authorization: `Bearer ${second.access_token}` };
  const api = createClient<paths>({ baseUrl, headers });
  wantStatus(204, await api.POST('/shop/wallet'));
  const isRefreshed = second.refresh_token !== first.refresh_token;
  console.log(`${login}: refreshed ${isRefreshed}, balance ${await balanceOf(api, login)}`);
  return api;
}

async function* readEvents(api: Client<paths>): AsyncGenerator<StreamEvent, void> {
  const stream = dataOf(await api.GET('/chat/stream', { parseAs: 'stream' }));
  if (!stream) throw new Error('the stream has no body');
  const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
  try {
    let rest = '';
    for (let part = await reader.read(); !part.done; part = await reader.read()) {
      const blocks = (rest + part.value).split('\n\n');
      rest = blocks.pop() ?? '';
      for (const block of blocks) {
        const name = block.match(/^event: (.*)/m)?.[1] ?? 'message';
        const data = block.match(/^data: (.*)/m)?.[1];
        if (data) yield JSON.parse(`{"event":"${name}","data":${data}}`);
      }
    }
  } finally {
    await reader.cancel();
  }
}

// Prints the next event, and whether it is about the room or the message with this ID.
async function printEvent(events: AsyncGenerator<StreamEvent, void>, id?: string) {
  const next = await events.next();
  if (next.done) throw new Error('the stream has ended');
  const { event, data } = next.value;
  if (event === 'room') {
    console.log(`event: room ${data.kind}, same ID ${data.room === id}`);
    // @ts-expect-error The event's name selects the type of its data.
    data.text;
  } else if (event === 'message') {
    console.log(`event: message from ${data.from}, same ID ${data.id === id}: ${data.text}`);
  } else {
    console.log(`event: ${event}`);
  }
}

const anna = await signUp('anna');
const bo = await signUp('bo');

const regions = dataOf(await anna.GET('/geo/regions'));
console.log('regions:', ...regions.items.map(({ id }) => id));
const position = { query: { lon: 126.91, lat: 37.55 } };
const [region] = dataOf(await anna.GET('/geo/lookup', { params: position })).regions;
console.log('lookup:', region.id, region.name);

const list = (api: Client<paths>, key: string, body: components['schemas']['Listing']) =>
  api.PUT('/shop/listings/{key}', { params: { path: { key } }, body });
// JSON escapes a quote, so the request is much longer than the description.
const bookcase = { title: 'Bookcase', body: '"'.repeat(maxLength), region: region.id, price: 30000 };
wantStatus(204, await list(anna, 'k1', bookcase));
wantStatus(204, await list(bo, 'k1', { title: 'Lamp', region: region.id }));
const long = await list(anna, 'long', { ...bookcase, body: `${bookcase.body}a` });
console.log(`one more byte: ${long.response.status} ${long.error?.code}`);
const lost = await list(anna, 'lost', { ...bookcase, region: 'nowhere' });
console.log(`region nowhere: ${lost.response.status} ${lost.error?.code}`);

const found = dataOf(await bo.GET('/search/search', { params: { query: { q: 'book' } } }));
for (const { document: { id, title, seller, price, body } } of found.items) {
  console.log(`q=book: ${id} ${title} from ${seller} for ${price}, ${body?.length} bytes`);
}
for (const seller of ['anna', 'bo']) {
  const { items } = dataOf(await bo.GET('/search/search', { params: { query: { seller } } }));
  console.log(`seller=${seller}:`, ...items.map(({ document }) => document.id));
}
const { id: listing, seller, title, price, version } = found.items[0].document;
if (!listing || !seller || !price || !version) throw new Error('the listing lacks a field');

const events = readEvents(anna);
await printEvent(events);
const created = dataOf(await bo.POST('/chat/rooms', {
  params: { header: { 'Idempotency-Key': 'room' } },
  body: { kind: 'group', name: title, members: [seller] },
}));
await printEvent(events, created.id);
const params = { path: { room: created.id } };
const room = dataOf(await anna.GET('/chat/rooms/{room}', { params }));
console.log(`room: ${room.name} of ${room.owner} with`, ...room.members);
const post = async (api: Client<paths>, text: string) =>
  dataOf(await api.POST('/chat/rooms/{room}/messages', { params, body: { text } }));
const question = await post(bo, '아직 있나요?');
await printEvent(events, question.id);
await events.return();
await post(anna, 'Yes.');
const messages = dataOf(await bo.GET('/chat/rooms/{room}/messages', { params }));
console.log('messages:', messages.items.map(({ from, text }) => `${from}: ${text}`).join(' | '));

for (let attempt = 1; attempt <= 2; attempt++) {
  const { response } = await bo.POST('/shop/purchases', { body: { listing, price, version } });
  console.log(`purchase: ${response.status}`);
}
for (const [login, api] of Object.entries({ anna, bo })) {
  for (const sale of dataOf(await api.GET('/shop/sales')).items) {
    const item = `${sale.listing} ${sale.title}`;
    console.log(`${login}: ${sale.buyer} bought ${item} from ${sale.seller} for ${sale.price}`);
  }
  console.log(`${login}: balance ${await balanceOf(api, login)}`);
}

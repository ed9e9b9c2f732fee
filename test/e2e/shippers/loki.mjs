// Ships each line of input, a JSON object, with pino and pino-loki.
//
//	node loki.mjs <url>
//
// pino-loki sends a batch once, and drops it when that fails, so it is fetch that tries again here. A batch that comes again is known by
// its times, if there is more than one in it, so each line gets its own.

import { createInterface } from 'node:readline';
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { pino } from 'pino';
import { pinoLoki } from 'pino-loki';

const send = globalThis.fetch;
globalThis.fetch = async (url, init) => {
  for (;;) {
    const answer = await send(url, { ...init, signal: undefined }).catch(() => undefined);
    if (answer && answer.status < 429) return answer;
    await setTimeout(50); // ms
  }
};

const loki = pinoLoki({ host: process.argv[2], batching: { interval: 0.01, maxBufferSize: 0 }, labels: { app: 'node' } }); // seconds
let time = Date.now();
const logger = pino({ timestamp: () => `,"time":${time++}` }, loki);
for await (const line of createInterface({ input: process.stdin })) logger.info(JSON.parse(line));
loki.end();
await once(loki, 'close');

// Ships each line of input, a JSON object, with pino and pino-loki.
//
//	node loki.mjs <url>
//
// pino-loki drops a batch if sending it fails, so this script adds retries to fetch. The service
// recognizes a repeated batch only if it has several timestamps, so each line gets a unique one.

import { createInterface } from 'node:readline';
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { pino } from 'pino';
import { pinoLoki } from 'pino-loki';

const send = globalThis.fetch;
globalThis.fetch = async (url, init) => {
  for (;;) {
    const response = await send(url, { ...init, signal: undefined }).catch(() => undefined);
    if (response && response.status < 429) return response;
    await setTimeout(50); // ms
  }
};

const loki = pinoLoki({ host: process.argv[2], batching: { interval: 0.01, maxBufferSize: 0 }, labels: { app: 'node' } }); // seconds
let time = Date.now();
const logger = pino({ timestamp: () => `,"time":${time++}` }, loki);
for await (const line of createInterface({ input: process.stdin })) logger.info(JSON.parse(line));
loki.end();
await once(loki, 'close');

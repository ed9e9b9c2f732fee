// Ships each line of input, a JSON object, with winston and winston-elasticsearch, and exits when all are sent.
//
//	node winston.mjs <url>

import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import winston from 'winston';
import { ElasticsearchTransport } from 'winston-elasticsearch';

const transport = new ElasticsearchTransport({
  clientOpts: { node: process.argv[2] },
  transformer: ({ meta }) => meta,
  flushInterval: 10, // ms
  retryLimit: 1000,
  internalLogger: () => {}, // would log each rejected batch before its retry
});
const logger = winston.createLogger({ transports: [transport] });
for await (const line of createInterface({ input: process.stdin })) logger.info('hello', JSON.parse(line));

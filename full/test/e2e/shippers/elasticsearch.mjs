// Ships each input line, a JSON object with a number n, with the bulk helper of Elastic's client.
//
//	node elasticsearch.mjs <url>
//
// By default, the client retries a request three times without a delay. If only the response was
// lost, the _id keeps a retry from storing the line twice.

import { createInterface } from 'node:readline';
import { Client } from '@elastic/elasticsearch';

const client = new Client({ node: process.argv[2], maxRetries: 1000, retryBackoff: () => 0.05 }); // seconds
const stats = await client.helpers.bulk({
  datasource: createInterface({ input: process.stdin }),
  onDocument: (line) => ({ create: { _index: 'node', _id: String(JSON.parse(line).n) } }),
  // The helper remembers only one batch that waits for a free slot, and loses it if the flush timer
  // and the input both add one (buildSemaphore in lib/helpers.js). With this limit, no batch waits.
  concurrency: 1000,
  flushBytes: 10_000,
  flushInterval: 200, // ms
  wait: 50, // ms before it resends rejected lines
  retries: 1000,
  refreshOnCompletion: true,
});
if (stats.failed > 0 || stats.aborted) throw new Error(JSON.stringify(stats));

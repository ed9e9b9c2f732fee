// Ships each line of input, a JSON object with a number n, with the bulk helper of Elastic's own client.
//
//	node elasticsearch.mjs <url>
//
// By itself the client tries a request again three times, and at once. What came but was not answered is there then: the _id keeps it
// from being there twice.

import { createInterface } from 'node:readline';
import { Client } from '@elastic/elasticsearch';

const client = new Client({ node: process.argv[2], maxRetries: 1000, retryBackoff: () => 0.05 }); // seconds
const done = await client.helpers.bulk({
  datasource: createInterface({ input: process.stdin }),
  onDocument: (line) => ({ create: { _index: 'node', _id: String(JSON.parse(line).n) } }),
  // The helper remembers only one batch that waits for a free slot, and loses it if the flush timer
  // and the input both add one (buildSemaphore in lib/helpers.js). With this limit, no batch waits.
  concurrency: 1000,
  flushBytes: 10_000,
  flushInterval: 200, // ms
  wait: 50, // ms, before it sends again what was refused
  retries: 1000,
  refreshOnCompletion: true,
});
if (done.failed > 0 || done.aborted) throw new Error(JSON.stringify(done));

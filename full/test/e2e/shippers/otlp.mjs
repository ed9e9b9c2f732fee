// Ships each line of input, a JSON object, with OpenTelemetry's SDK as the attributes of a record.
//
//	node otlp.mjs <url> http|proto
//
// The exporter retries five times, starting after one second, within its timeouts. A full queue drops
// records. The service recognizes a repeated batch only if it has several timestamps, so each record
// gets a unique one.

import { createInterface } from 'node:readline';
import { BatchLogRecordProcessor, LoggerProvider } from '@opentelemetry/sdk-logs';

const [url, format] = process.argv.slice(2);
const { OTLPLogExporter } = await import(`@opentelemetry/exporter-logs-otlp-${format}`);
const provider = new LoggerProvider({
  processors: [new BatchLogRecordProcessor({
    exporter: new OTLPLogExporter({ url: url + '/v1/logs', timeoutMillis: 60_000 }),
    exportTimeoutMillis: 60_000, maxQueueSize: 1_000_000, maxExportBatchSize: 500, scheduledDelayMillis: 10,
  })],
});
const logger = provider.getLogger('shippers');
let timestamp = Date.now();
for await (const line of createInterface({ input: process.stdin })) {
  logger.emit({ timestamp: timestamp++, severityText: 'INFO', body: 'hello', attributes: JSON.parse(line) });
}
await provider.shutdown();

// Ships each line of input, a JSON object, with OpenTelemetry's SDK as the attributes of a record.
//
//	node otlp.mjs <url> http|proto
//
// The exporter tries again five times, from one second on, as long as its time-outs let it; a queue that is full drops records. A batch
// that comes again is known by its times, if there is more than one in it, so each record gets its own.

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

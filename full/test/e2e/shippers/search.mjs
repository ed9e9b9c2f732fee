// Searches with the official client of Elasticsearch or OpenSearch, and prints the decoded results as one JSON object.
//
//	node search.mjs <url> elasticsearch|opensearch

import { Client as Elasticsearch } from '@elastic/elasticsearch';
import { Client as OpenSearch } from '@opensearch-project/opensearch';

const [url, kind] = process.argv.slice(2);
const client = kind === 'opensearch' ? new OpenSearch({ node: url }) : new Elasticsearch({ node: url });

// Elastic's client accepts the body and the parameters in one object, and returns only the body.
const request = async (call, { index, ...body }) => {
  if (kind !== 'opensearch') return client[call]({ index, ...body });
  return (await client[call](index ? { index, body } : { body })).body;
};
const results = {};

const query = {
  bool: {
    must: [{ match_phrase: { msg: 'refused by' } }],
    filter: [{ range: { '@timestamp': { gte: '2026-12-21||/d', lt: '2026-12-21||+1d/d' } } }, { terms: { service: ['pay', 'chat'] } }],
    should: [{ prefix: { service: 'pa' } }, { wildcard: { service: '*at' } }],
    minimum_should_match: 1,
    must_not: [{ exists: { field: 'ignored' } }],
  },
};
const found = await request('search', { index: 'shop-*', query, _source: ['n', 'order.id'], sort: [{ '@timestamp': 'asc' }] });
results.total = found.hits.total.value;
results.found = found.hits.hits.map((hit) => hit._source);
results.count = (await request('count', { index: 'shop-*', query })).count;

// Page through all lines, three at a time, although they have the same timestamp.
results.pages = [];
for (let after; ; ) {
  const page = await request('search', { size: 3, sort: [{ '@timestamp': 'desc' }, { _doc: 'desc' }], ...(after && { search_after: after }) });
  if (page.hits.hits.length === 0) break;
  results.pages.push(...page.hits.hits.map((hit) => hit._source.n));
  after = page.hits.hits.at(-1).sort;
}

const aggs = { services: { terms: { field: 'service' }, aggs: { days: { date_histogram: { field: '@timestamp', calendar_interval: 'day' }, aggs: { ms: { avg: { field: 'ms' } } } } } } };
const counted = await request('search', { size: 0, aggs });
results.average = counted.aggregations.services.buckets.map((bucket) => [bucket.key, bucket.doc_count, bucket.days.buckets[0].ms.value]);

const searches = [{ index: 'shop-a' }, { query: { match_all: {} } }, {}, { query: { fuzzy: { a: 'b' } } }];
const msearch = kind === 'opensearch' ? (await client.msearch({ body: searches })).body : await client.msearch({ searches });
results.msearch = msearch.responses.map((response) => response.error?.reason ?? response.hits.total.value);

const fields = kind === 'opensearch' ? (await client.fieldCaps({ fields: 'ms,service' })).body : await client.fieldCaps({ fields: ['ms', 'service'] });
results.fields = Object.entries(fields.fields).map(([name, types]) => [name, ...Object.keys(types)]).sort();
const mapping = kind === 'opensearch' ? (await client.indices.getMapping({ index: 'shop-a' })).body : await client.indices.getMapping({ index: 'shop-a' });
results.mapping = mapping['shop-a'].mappings.properties.order.properties.id.type;

try {
  await request('search', { query: { more_like_this: {} } });
} catch (error) {
  results.rejected = [error.name, error.statusCode, error.meta.body.error.type, error.meta.body.error.reason];
}
// Create an index if it is missing, and read it with the helpers.
const unwrap = (response) => (kind === 'opensearch' ? response.body : response);
results.exists = unwrap(await client.indices.exists({ index: 'shop-a' }));
results.created = unwrap(await client.indices.create({ index: 'shop-new' })).acknowledged;
results.helperSearch = (await client.helpers.search({ index: 'shop-a' })).map((line) => line.n);
results.scrolled = [];
for await (const line of client.helpers.scrollDocuments({ size: 2 })) results.scrolled.push(line.n);

console.log(JSON.stringify(results));

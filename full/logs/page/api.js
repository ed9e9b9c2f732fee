// Calls the API of the logs service, and parses its responses without changing numbers.
'use strict';

const requestTimeoutMs = 35_000;
const clockSkewStepMs = 10_000; // the skew is rounded to this, to ignore small differences

let clockSkewMs = 0; // how far the server's clock is ahead of the browser's
const serverNow = () => Date.now() + clockSkewMs;

// getText returns the body of a successful response. For any other response, it throws an error
// with the server's message. It also updates clockSkewMs from the Date header.
async function getText(path, parameters = {}, signal = new AbortController().signal) {
  const response = await sendRequest('GET', withQuery(path, parameters), {
    signal: AbortSignal.any([signal, AbortSignal.timeout(requestTimeoutMs)]),
  });
  const skewMs = Date.parse(response.headers.get('Date')) - Date.now();
  clockSkewMs = Math.round(skewMs / clockSkewStepMs) * clockSkewStepMs || 0;
  await requireOK(response, t('needToken'));
  return response.text();
}

const getJSON = async (path, signal) => JSON.parse(await getText(path, {}, signal));

// ExactNumber holds the source text of a JSON number that JavaScript would round or format
// differently, such as a 20-digit ID or 1.50.
class ExactNumber {
  constructor(text) {
    this.text = text;
  }
}

// parseExactJSON is like JSON.parse, but returns an ExactNumber for each number whose text would
// change. Older browsers do not pass the source text to the callback of JSON.parse, so they get
// ordinary numbers.
function parseExactJSON(text) {
  return JSON.parse(text, (_, value, context) => {
    const wouldChange = typeof value === 'number' && context && context.source !== String(value);
    return wouldChange ? new ExactNumber(context.source) : value;
  });
}

const valueText = (value) => (value instanceof ExactNumber ? value.text : String(value));

async function fetchAggregate(parameters, signal) {
  return parseExactJSON(await getText('aggregate', parameters, signal));
}

// parseItem parses one search result, which has a log line with its ID and time. It adds the
// property "raw", which holds the line's original JSON. This relies on the server sending "line" as
// the last field.
function parseItem(text) {
  const lineKey = '"line":';
  const item = parseExactJSON(text);
  item.raw = text.slice(text.indexOf(lineKey) + lineKey.length, -1);
  return item;
}

// fetchLines returns one page of search results. To keep each item's original JSON, it relies on
// the layout of the response, which has one item per line:
//
//   {"items":[
//   {"id":...,"line":{...}},
//   {"id":...,"line":{...}}
//   ],"coverage":...}
async function fetchLines(parameters, signal) {
  const body = await getText('search', parameters, signal);
  const bodyLines = body.trimEnd().split('\n');
  const items = bodyLines.slice(1, -1).map((text) => parseItem(text.replace(/,$/, '')));
  const otherFields = JSON.parse('{' + bodyLines.at(-1).slice('],'.length));
  return { ...otherFields, items };
}

// Usage: node follow.mjs VERSION URL HEADERS
// Prints the name and data of a stream's events. HEADERS is a JSON object.
const [version, url, headers] = process.argv.slice(2);
const { EventSource } = await import('eventsource' + version);

const source = new EventSource(url, {
  fetch: (url, init) => fetch(url, { ...init, headers: { ...init.headers, ...JSON.parse(headers) } }),
});
for (const name of ['ready', 'reset', 'room', 'message']) {
  source.addEventListener(name, (event) => console.log(name, event.data));
}
setInterval(() => {}, 60_000); // Version 5's timer for reconnecting does not keep Node.js running.

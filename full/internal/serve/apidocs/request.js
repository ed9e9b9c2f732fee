// Builds a request from the form's values, for fetch and as a curl command.
'use strict';

// The page is at /docs, /chat/docs or /gateway/docs, with or without a trailing slash. Every
// request goes to the page's own origin. The "servers" list of the spec is ignored, so that a spec
// cannot make the page send credentials to another host.
const pagePrefix = location.pathname.replace(/\/[^/]+\/?$/, '');
const pageRoot = location.origin + pagePrefix;
const apiRoot = pagePrefix === '/gateway' ? location.origin : pageRoot;

// splitValue returns the values to send for a field. The user types an array as a comma-separated
// list. It is sent as a repeated field, unless the spec sets "explode" to false.
function splitValue({ value, schema, explode, style = 'form' }) {
  if (!listTypes(resolve(schema)).includes('array') || value instanceof File) return [value];
  const items = value.split(',').map((item) => item.trim());
  const separator = { spaceDelimited: ' ', pipeDelimited: '|' }[style] ?? ',';
  return (explode ?? style === 'form') ? items : [items.join(separator)];
}

// buildRequest returns the method, URL, headers and body for a list of fields with values. Empty
// fields are left out. An empty path parameter is replaced by its name in capitals.
function buildRequest(operation, fields) {
  const filled = (place) => fields.filter((field) => field.in === place && field.value);
  const listPairs = (place) =>
    filled(place).flatMap((field) => splitValue(field).map((value) => [field.name, value]));
  const path = operation.path.replace(/^\/?/, '/').replace(/\{([^}]+)\}/g, (_, name) => {
    const field = filled('path').find((candidate) => candidate.name === name);
    return encodeURIComponent(field?.value ?? name.toUpperCase());
  });
  const url = new URL(apiRoot + path);
  url.search = new URLSearchParams(listPairs('query'));
  const headers = new Map(filled('header').map(({ name, value }) => [name, value]));
  let body = filled('body').at(-1)?.value; // a file comes after the text, and replaces it
  if (headers.get('Content-Type') === 'multipart/form-data') {
    headers.delete('Content-Type'); // fetch and curl add it, with a boundary
    body = new FormData();
    listPairs('form').forEach(([name, value]) => body.append(name, value));
  } else if (filled('form').length > 0) {
    body = String(new URLSearchParams(listPairs('form')));
  }
  if (!body) headers.delete('Content-Type');
  return { method: operation.method, url: url.href, headers, body };
}

// quoteShell quotes text as one word of a POSIX shell.
const quoteShell = (text) => `'${text.replaceAll("'", "'\\''")}'`;

// formatCurl returns a request as a command. Credentials appear as shell variables.
function formatCurl({ method, url, headers, body }, credentials) {
  const methodOption = { GET: '', HEAD: '--head ' }[method] ?? `-X ${method} `;
  const unbuffered = headers.get('Accept') === 'text/event-stream' ? '-N ' : '';
  const lines = [`curl ${unbuffered}${methodOption}${quoteShell(url)}`];
  if (credentials) lines.push(credentials);
  headers.forEach((value, name) => lines.push(`-H ${quoteShell(`${name}: ${value}`)}`));
  if (body instanceof FormData) {
    for (const [name, value] of body) {
      const isFile = value instanceof File;
      const part = `${name}=${isFile ? '@' + JSON.stringify(value.name) : value}`;
      lines.push(`${isFile ? '-F' : '--form-string'} ${quoteShell(part)}`);
    }
  } else if (body instanceof File) {
    lines.push(`--data-binary ${quoteShell('@' + body.name)}`);
  } else if (body) {
    lines.push(`--data-raw ${quoteShell(body)}`);
  }
  return lines.join(' \\\n  ');
}

// Renders the "Try it" form of an operation, with its curl command.
'use strict';

// The credentials are shared by all operations, and are forgotten when the page is closed.
const credentials = { user: 'minji', token: '', basic: '' };
// caller is the response of /whoami. Its extra field canLogIn is true if there is a login page.
let caller = {};
let running = new AbortController(); // aborts the latest request

function generateKey() {
  const bytes = crypto.getRandomValues(new Uint8Array(12)); // plain http has no randomUUID
  return [...bytes].map((byte) => byte.toString(16).padStart(2, '0')).join('');
}

// addControl returns a copy of a field with two more properties: control, the element that holds
// the field's value, and label, which wraps the control.
function addControl(field, tag, properties, ...children) {
  const common = { 'data-name': field.name, autocomplete: 'off', spellcheck: false };
  const control = make(tag, { ...common, required: field.required, ...properties }, ...children);
  return { ...field, control, label: make('label', {}, make('span', {}, field.name), control) };
}

function addSelect(field, choices) {
  const options = choices.map((choice) => new Option(choice, choice));
  return addControl(field, 'select', {}, options);
}

// addInput adds the control that suits the schema of a parameter or form field. A required field is
// prefilled with an example. An ID in the path is prefilled only if the parameter has its own
// example. A generated value, or the example of a shared schema, would name a resource that does
// not exist.
function addInput(field) {
  const schema = resolve(field.schema);
  const choices = schema.enum ?? (schema.type === 'boolean' ? [true, false] : null);
  if (choices) return addSelect(field, field.required ? choices : ['', ...choices]);
  if (schema.format === 'binary') return addControl(field, 'input', { type: 'file' });
  let example = findExample(field) ?? findExample(schema);
  if (field.required && field.in !== 'path') example ??= generateExample(schema, true);
  const isUnknownID = field.in === 'path' && schema.refName && findExample(field) === undefined;
  return addControl(field, 'input', {
    value: field.required && !isUnknownID ? String(example ?? '') : '',
    placeholder: String(schema.default ?? example ?? describeType(schema)),
    pattern: field.in === 'path' ? '(?!\\.\\.?$).*' : undefined, // ".." would call another route
  });
}

function listBodyFields(type, media, required) {
  const schema = resolve(media?.schema);
  if (/form-urlencoded|form-data/.test(type) && schema.properties) {
    const example = findExample(media) ?? {};
    return listFields(schema, true).map((field) =>
      addInput({
        ...field,
        in: 'form',
        example: example[field.name],
        required: required && field.required,
      }),
    );
  }
  const file = addControl({ in: 'body', name: 'Body from a file' }, 'input', { type: 'file' });
  if (schema.format === 'binary' || !/^text\/|json|yaml|xml|form/.test(type)) {
    file.control.required = required;
    return [file];
  }
  const value = formatExample(type, media, true);
  const rows = Math.min(Math.max(value.split('\n').length, 3), 14);
  const text = addControl({ in: 'body', name: 'Body' }, 'textarea', { value, rows });
  return type === 'application/json' ? [text] : [text, file];
}

// chooseAuthentication returns the form controls for the credentials that an operation can use. It
// also returns two functions that turn their current values into a header and into a curl option.
function chooseAuthentication(operation) {
  const input = (key, name, properties) => {
    const oninput = (event) => (credentials[key] = event.target.value.trim());
    return addControl({ name }, 'input', { value: credentials[key], oninput, ...properties }).label;
  };
  const schemes = operation.security.flat();
  const isBasic = ({ scheme }) => /^basic$/i.test(scheme);
  if (schemes.length > 0 && schemes.every(isBasic)) {
    const encode = (text) => btoa(String.fromCharCode(...new TextEncoder().encode(text)));
    return {
      controls: [input('basic', 'ID:secret', { type: 'password' })],
      header: () => credentials.basic && ['Authorization', `Basic ${encode(credentials.basic)}`],
      curl: () =>
        (credentials.basic || operation.security.every((all) => all.length > 0)) &&
        '-u "$ID:$SECRET"',
    };
  }
  // The field open in the response of /whoami means open mode.
  if (caller.open) {
    return {
      controls: [input('user', 'X-User'), hint('Open mode trusts this header.')],
      header: () => credentials.user && ['X-User', credentials.user],
      curl: () => credentials.user && `-H ${quoteShell(`X-User: ${credentials.user}`)}`,
    };
  }
  const href = withQuery('/gateway/login', { next: location.pathname + location.hash });
  const session = caller.user
    ? hint(`Without a token, requests use your session as ${caller.user}.`)
    : caller.canLogIn && hint('Paste a token, or ', make('a', { href }, 'log in'), '.');
  return {
    controls: [input('token', 'Bearer token', { type: 'password' }), session],
    header: () => credentials.token && ['Authorization', `Bearer ${credentials.token}`],
    curl: () => (schemes.length > 0 || credentials.token) && '-H "Authorization: Bearer $TOKEN"',
  };
}

// listRequestFields returns the fields that do not depend on the body's media type.
function listRequestFields({ parameters, body, responses }) {
  const fields = parameters.filter((parameter) => parameter.in !== 'cookie').map(addInput);
  const successes = responses.filter(({ status }) => status.startsWith('2'));
  const accepted = [...new Set(successes.flatMap(({ content }) => Object.keys(content ?? {})))];
  if (accepted.length > 1 || accepted[0] === 'text/event-stream') {
    fields.push(addSelect({ in: 'header', name: 'Accept', required: true }, accepted));
  }
  if (body.content) {
    const types = Object.keys(body.content);
    const field = { in: 'header', name: 'Content-Type', required: types.length > 1 };
    fields.push(addSelect(field, types));
  }
  return fields;
}

function renderForm(operation) {
  const authentication = chooseAuthentication(operation);
  const fields = listRequestFields(operation);
  const findControl = (pattern) => fields.find(({ name }) => pattern.test(name))?.control;
  const contentType = findControl(/^Content-Type$/);
  const key = findControl(/^Idempotency-Key$/i);
  const bodyPart = make('div');
  const curl = renderCode('curl', '', update);
  const stop = make('button', { id: 'stop', type: 'button', hidden: true }, 'Stop');
  stop.onclick = () => running.abort();
  const output = make('div', { id: 'response' });
  let bodyFields = [];
  let keyTyped = false;

  function readRequest() {
    const read = (field) => ({ ...field, value: field.control.files?.[0] ?? field.control.value });
    return buildRequest(operation, [...fields, ...bodyFields].map(read));
  }

  // update refreshes the body's fields and the curl command. It also generates a new
  // Idempotency-Key, unless the user typed one, so that the server does not treat the next request
  // as a retry.
  function update(event) {
    keyTyped ||= Boolean(key) && event?.target === key;
    if (key && !keyTyped) key.value = generateKey();
    if (contentType && (event?.target === contentType || !bodyPart.firstChild)) {
      const { content, required } = operation.body;
      bodyFields = listBodyFields(contentType.value, content[contentType.value], required);
      bodyPart.replaceChildren(...bodyFields.map((field) => field.label));
    }
    curl.lastChild.textContent = formatCurl(readRequest(), authentication.curl());
  }

  async function send(event) {
    event.preventDefault();
    const request = readRequest();
    const header = authentication.header();
    if (header) request.headers.set(...header);
    running.abort();
    running = new AbortController();
    const { signal } = running;
    const target = make('div'); // an aborted request must not write to the next one's output
    output.replaceChildren(target);
    stop.hidden = false;
    update();
    await showResponse(request, signal, target);
    if (running.signal === signal) stop.hidden = true;
  }

  const labels = (required) =>
    fields.filter((f) => Boolean(f.required) === required).map((f) => f.label);
  const submit = make('button', { id: 'send', className: 'main-button' }, 'Send request');
  const form = make(
    'form',
    { id: 'try', oninput: update, onsubmit: send },
    make('h2', {}, 'Try it'),
    authentication.controls,
    labels(true),
    labels(false).length > 0 && renderFolded('More parameters', () => labels(false)),
    bodyPart,
    make('p', {}, submit, ' ', stop),
  );
  update();
  curl.id = 'curl';
  // Until a request is sent, show an example of the first response's first media type.
  const [type = '', media] = Object.entries(operation.responses[0]?.content ?? {})[0] ?? [];
  output.append(renderExample('Example response', type, formatExample(type, media, false)));
  return make('div', { id: 'console' }, form, curl, output);
}

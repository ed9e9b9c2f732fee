// Renders the reference of an operation: authentication, parameters, bodies and responses.
'use strict';

const limitLabels = {
  const: 'Always',
  enum: 'One of',
  default: 'Default',
  minimum: 'Minimum',
  maximum: 'Maximum',
  exclusiveMinimum: 'Exclusive minimum',
  exclusiveMaximum: 'Exclusive maximum',
  multipleOf: 'Multiple of',
  minLength: 'Min length',
  maxLength: 'Max length',
  minItems: 'Min items',
  maxItems: 'Max items',
  uniqueItems: 'Unique items',
  minProperties: 'Min fields',
  maxProperties: 'Max fields',
  pattern: 'Pattern',
  example: 'Example',
  examples: 'Examples',
};

const hint = (...children) => make('span', { className: 'hint' }, ...children);
const section = (title, ...children) => make('section', {}, make('h2', {}, title), ...children);
const renderMethod = ({ method }) => make('span', { className: `method ${method}` }, method);

// renderFolded returns a details element that renders its content when it is first opened. This
// lets a reader follow a recursive schema to any depth.
function renderFolded(summary, render, open = false) {
  const details = make('details', { open }, make('summary', {}, summary));
  const fill = () => details.append(make('div', {}, render()));
  if (open) fill();
  else details.addEventListener('toggle', fill, { once: true });
  return details;
}

function describeType(schema, nested = false) {
  const prefix = spec['x-tagGroups'] ? /^[a-z0-9-]+_/ : ''; // the gateway prefixes schema names
  const names = listTypes(schema).map((type) => {
    if (type === 'array' && !nested) return `array of ${describeType(resolve(schema.items), true)}`;
    if (type === 'object' && schema.refName) return schema.refName.replace(prefix, '');
    return schema.format && type !== 'null' ? `${type} (${schema.format})` : type;
  });
  return names.join(' or ') || (schema.enum ? 'enum' : 'const' in schema ? 'constant' : 'any');
}

function renderLimits(schema) {
  const format = (value) => (value && typeof value === 'string' ? value : JSON.stringify(value));
  const limits = Object.entries(limitLabels)
    .filter(([keyword]) => schema[keyword] !== undefined)
    .map(([keyword, label]) => {
      const values = ['enum', 'examples'].includes(keyword)
        ? [schema[keyword]].flat()
        : [schema[keyword]];
      return hint(
        label,
        values.flatMap((value) => [' ', make('code', {}, format(value))]),
      );
    });
  return limits.length > 0 && make('p', { className: 'limits' }, limits);
}

// listChildren returns the fields, map values and variants of a schema. For an array, it returns
// those of the item schema instead.
function listChildren(outer, inRequest) {
  const schema = outer.items ? resolve(outer.items) : outer;
  const children = listFields(schema, inRequest);
  if (schema.items) children.push({ name: '(each item)', schema });
  if (typeof schema.additionalProperties === 'object') {
    children.push({ name: '(any key)', schema: schema.additionalProperties });
  }
  const variants = schema.oneOf ?? schema.anyOf ?? [];
  const name = (i) => `(${schema.oneOf ? 'one' : 'any'} of: ${i + 1} of ${variants.length})`;
  return [...children, ...variants.map((variant, i) => ({ name: name(i), schema: variant }))];
}

// renderField renders a property, a parameter or a header.
function renderField(field, inRequest) {
  const schema = resolve(field.schema);
  const children = listChildren(schema, inRequest);
  return make(
    'li',
    {},
    make('b', {}, field.name),
    hint(describeType(schema), (field.deprecated || schema.deprecated) && ', deprecated'),
    field.required && make('span', { className: 'required' }, 'required'),
    renderMarkdown(field.description ?? schema.description),
    renderLimits({ ...resolve(schema.items), ...schema }),
    children.length > 0 &&
      renderFolded(`Fields of ${field.name}`, () => renderFields(children, inRequest)),
  );
}

function renderFields(fields, inRequest) {
  return make(
    'ul',
    { className: 'fields' },
    fields.map((field) => renderField(field, inRequest)),
  );
}

function renderExample(title, type, text) {
  return text && renderCode(title, isJSON(type) ? highlightJSON(text) : text);
}

// renderContent renders each media type of a request or response body.
function renderContent(content, inRequest) {
  return Object.entries(content ?? {}).flatMap(([type, media]) => {
    const schema = resolve(media?.schema);
    const examples = Object.entries(media?.examples ?? { Example: null }).map(([name, named]) => {
      const text = formatExample(type, named ? { examples: { named } } : media, inRequest);
      return text && renderFolded(named?.summary ?? name, () => renderExample(type, type, text));
    });
    return [
      make('p', {}, hint(make('code', {}, type), ' ', describeType(schema))),
      renderMarkdown(schema.description),
      renderLimits({ ...schema, example: undefined, examples: undefined }),
      renderFields(listChildren(schema, inRequest), inRequest),
      ...examples,
    ];
  });
}

function renderSecurity({ security }) {
  if (security.every((schemes) => schemes.length === 0)) return make('p', {}, 'Not required.');
  const renderScheme = ({ type, scheme, name, scopes, description }) => [
    make(
      'b',
      {},
      scheme ? `Authorization: ${scheme.replace(/^./, (c) => c.toUpperCase())}` : (name ?? type),
    ),
    scopes.length > 0 &&
      hint(
        'with scope',
        scopes.flatMap((scope) => [' ', make('code', {}, scope)]),
      ),
    renderMarkdown(description),
  ];
  const items = security.map((schemes, i) =>
    make(
      'li',
      {},
      i > 0 && hint('or'),
      schemes.length > 0 ? schemes.flatMap(renderScheme) : 'No credentials',
    ),
  );
  return make('ul', { className: 'fields' }, items);
}

function renderResponse({ status, description = '', headers = {}, content }, i) {
  // The summary has the status and the first sentence of the description. The full description is
  // shown below it only if there are more sentences.
  const summary = [
    make('b', { className: `status-${status[0]}` }, status),
    ' ',
    hint(description.split(/(?<=\.)\s/)[0].replaceAll('`', '')),
  ];
  const fields = Object.entries(headers).map(([name, header]) => ({ ...resolve(header), name }));
  const render = () => [
    /\.\s+\S/.test(description) && renderMarkdown(description),
    ...renderContent(content, false),
    fields.length > 0 && make('div', {}, make('h3', {}, 'Headers'), renderFields(fields, false)),
  ];
  return renderFolded(summary, render, i === 0);
}

function renderReference(operation) {
  const { parameters, body, responses } = operation;
  const parameterSections = ['Path', 'Query', 'Header', 'Cookie'].map((place) => {
    const fields = parameters.filter((parameter) => parameter.in === place.toLowerCase());
    return fields.length > 0 && section(`${place} parameters`, renderFields(fields, true));
  });
  const bodyTitle = body.required ? 'Request body' : 'Request body (optional)';
  return make(
    'div',
    { id: 'reference' },
    renderMarkdown(operation.description),
    section('Authentication', renderSecurity(operation)),
    parameterSections,
    body.content &&
      section(bodyTitle, renderMarkdown(body.description), renderContent(body.content, true)),
    section('Responses', responses.map(renderResponse)),
  );
}

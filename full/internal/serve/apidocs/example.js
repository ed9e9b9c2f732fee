// Finds the spec's own examples, and generates examples from schemas.
'use strict';

const maxExampleValues = 500;
const maxExampleLength = 1000; // of a generated string

const formatExamples = {
  'date-time': '2026-01-15T09:30:00Z',
  date: '2026-01-15',
  time: '09:30:00Z',
  duration: 'PT1H',
  email: 'user@example.com',
  hostname: 'example.com',
  uri: 'https://example.com/',
  uuid: '3f2b8c1e-5a4d-4e6f-9b7a-0c1d2e3f4a5b',
  ipv4: '192.0.2.1',
  ipv6: '2001:db8::1',
  byte: 'ZGF0YQ==',
};

// findExample returns the first example of a schema, parameter or media type, if it has one.
function findExample({ example, examples = [] }) {
  return (
    example ?? (Array.isArray(examples) ? examples[0] : resolve(Object.values(examples)[0]).value)
  );
}

// generateExample returns a value that matches a schema. An example of a request has only the
// required fields, because a generated value for an optional field is often rejected or has an
// unwanted effect. An example of a response has all fields, except that a recursive schema has only
// its required fields where it repeats. The argument parents lists the enclosing schemas, and
// budget limits the total number of values.
function generateExample(node, inRequest, parents = [], budget = { values: maxExampleValues }) {
  let schema = resolve(node);
  const variants = schema.oneOf ?? schema.anyOf;
  const recursive = parents.includes(schema.refName ?? node);
  if (variants) schema = mergeSchemas(schema, resolve(variants.at(recursive ? -1 : 0)));
  const given = findExample(schema) ?? schema.const ?? schema.default ?? schema.enum?.[0];
  if (given !== undefined) return given;
  const types = listTypes(schema);
  budget.values--;
  if (budget.values < 0 || (recursive && types.includes('null'))) return null;
  const path = [...parents, resolve(node).refName ?? node];
  const generate = (child) => generateExample(child, inRequest, path, budget);
  switch (types.find((type) => type !== 'null') ?? types[0]) {
    case 'null':
      return null;
    case 'boolean':
      return true;
    case 'integer':
    case 'number':
      return generateNumber(schema);
    case 'array': {
      const nested = path.includes(resolve(schema.items).refName ?? schema.items);
      const wanted = Math.max(schema.minItems ?? 0, schema.prefixItems?.length ?? (nested ? 0 : 1));
      const length = Math.min(wanted, schema.maxItems ?? Infinity, maxExampleValues);
      return Array.from({ length }, (_, i) => generate(schema.prefixItems?.[i] ?? schema.items));
    }
    case 'object': {
      const fields = listFields(schema, inRequest);
      const required = fields.filter((field) => field.required);
      const optional = fields.filter((field) => !field.required);
      const missing = (schema.minProperties ?? 0) - required.length;
      // extra is the number of optional fields to include.
      const extra = inRequest || recursive ? Math.max(0, missing) : Infinity;
      const chosen = fields.filter((field) => field.required || optional.indexOf(field) < extra);
      const isMap = fields.length === 0 && typeof schema.additionalProperties === 'object';
      if (isMap && !recursive) chosen.push({ name: 'key', schema: schema.additionalProperties });
      return Object.fromEntries(chosen.map((field) => [field.name, generate(field.schema)]));
    }
    default:
      return formatExamples[schema.format] ?? generateString(schema);
  }
}

// generateNumber returns the allowed number that is closest to 1.
function generateNumber(schema) {
  let { minimum = -Infinity, maximum = Infinity } = schema;
  // In OpenAPI 3.0, exclusiveMinimum and exclusiveMaximum are booleans that modify minimum and
  // maximum. In OpenAPI 3.1, they are the limits themselves.
  const above = schema.exclusiveMinimum === true ? minimum : schema.exclusiveMinimum;
  const below = schema.exclusiveMaximum === true ? maximum : schema.exclusiveMaximum;
  // Unless the number must be an integer, use steps of 1/16, which are exact in floating point.
  const step = schema.multipleOf ?? (listTypes(schema).includes('integer') ? 1 : 1 / 16);
  if (above || above === 0) minimum = (Math.floor(above / step) + 1) * step;
  if (below || below === 0) maximum = (Math.ceil(below / step) - 1) * step;
  return Math.min(Math.ceil(Math.max(1, minimum) / step), Math.floor(maximum / step)) * step;
}

// generateString returns a string of an allowed length. If the schema has a pattern, the function
// builds a string that matches it. It takes the first alternative of each group, and repeats each
// part as few times as possible, but at least once.
function generateString({ pattern = '', minLength = 0, maxLength }) {
  const fit = (text) => text.padEnd(Math.min(minLength, maxExampleLength), text.at(-1));
  const word = fit('string').slice(0, maxLength);
  // A part of a pattern is a character class, an escape or a character, with an optional
  // quantifier.
  const part = /(\[(?:\\.|[^\]])+\]|\\.|.)(?:\{(\d+),?\d*\}|[*+?])?/g;
  // The candidates for each part are a few readable characters, and then all of printable ASCII.
  const characters = [
    ...'a1A0',
    ...Array.from({ length: 95 }, (_, i) => String.fromCharCode(32 + i)),
  ];
  const expand = (_, atom, count = 1) => {
    const character = characters.find((candidate) => new RegExp(atom).test(candidate)) ?? atom;
    return character.repeat(Math.min(count, maxExampleLength));
  };
  try {
    if (new RegExp(pattern).test(word)) return word;
    const plain = pattern.replace(/\((?:\?:)?([^()|]*)[^()]*\)[*+?]?/g, '$1').split('|')[0];
    return fit(plain.replace(/^\^|\$$/g, '').replace(part, expand));
  } catch {
    return word; // JavaScript does not support the pattern
  }
}

const isJSON = (type) => /[/+]json\b/.test(type);

// formatExample returns the example of a body as text, or an empty string if it has no useful one.
function formatExample(type, media, inRequest) {
  const own = findExample(media ?? {}) ?? findExample(resolve(media?.schema));
  if (!isJSON(type)) return typeof own === 'object' ? JSON.stringify(own) : String(own ?? '');
  return JSON.stringify(own ?? generateExample(media?.schema, inRequest), null, 2);
}

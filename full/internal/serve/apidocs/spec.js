// Reads the OpenAPI spec: references, operations and their tags.
'use strict';

const methods = ['get', 'post', 'put', 'patch', 'delete', 'head', 'options', 'trace'];
const maxReferenceDepth = 8;

let spec;

// parseJSON parses JSON text. If a double cannot hold a number exactly, the result remembers the
// original digits, so that JSON.stringify prints them again. Browsers without JSON.rawJSON round
// such numbers.
function parseJSON(text) {
  return JSON.parse(text, (_, value, context) => {
    if (typeof value !== 'number' || !context || context.source === String(value)) return value;
    return Object.assign(Object(value), { toJSON: () => JSON.rawJSON(context.source) });
  });
}

// resolve returns a copy of node with the targets of its $ref and allOf merged into it. The last
// segment of the $ref is stored in the property refName. A reference adds no fields if it is
// broken, is circular, or points to another file.
function resolve(node, depth = 0) {
  if (!node || depth > maxReferenceDepth) return {};
  const { $ref, allOf = [], ...own } = node;
  const parts = [...allOf];
  if ($ref) {
    const pointer = $ref.replace(/(%[0-9a-f]{2})+/gi, decodeURIComponent);
    const keys = pointer.split('/').map((key) => key.replaceAll('~1', '/').replaceAll('~0', '~'));
    parts.unshift(keys.reduce((parent, key) => parent?.[key], { '#': spec }));
    own.refName = keys.at(-1);
  }
  return [...parts.map((part) => resolve(part, depth + 1)), own].reduce(mergeSchemas);
}

function mergeSchemas(first, second) {
  const merged = { ...first, ...second };
  if (Array.isArray(first.required) && Array.isArray(second.required)) {
    merged.required = [...first.required, ...second.required];
  }
  if (first.properties && second.properties) {
    merged.properties = { ...first.properties };
    for (const [name, schema] of Object.entries(second.properties)) {
      merged.properties[name] = { allOf: [first.properties[name], schema] };
    }
  }
  return merged;
}

// listTypes returns the types that a resolved schema allows. It is empty if any type is allowed.
function listTypes(schema) {
  const implied = schema.properties ? 'object' : schema.items ? 'array' : [];
  return [schema.type ?? implied, schema.nullable ? 'null' : []].flat();
}

// listFields returns the properties of a resolved schema that appear in a request or a response.
function listFields(schema, inRequest) {
  const required = Array.isArray(schema.required) ? schema.required : [];
  const names = new Set([...Object.keys(schema.properties ?? {}), ...required]);
  return [...names]
    .map((name) => ({
      name,
      schema: resolve(schema.properties?.[name]),
      required: required.includes(name),
    }))
    .filter((field) => !(inRequest ? field.schema.readOnly : field.schema.writeOnly));
}

function readOperation(method, path, item) {
  const operation = item[method];
  const parameters = [...(item.parameters ?? []), ...(operation.parameters ?? [])]
    .map((parameter) => resolve(parameter))
    .filter((parameter) => parameter.name);
  // An operation's parameter replaces the path's parameter with the same name and location.
  const unique = new Map(parameters.map((p) => [`${p.in} ${p.name}`, p]));
  return {
    ...operation,
    id: operation.operationId ?? method + path,
    method: method.toUpperCase(),
    path,
    summary: operation.summary ?? path,
    tag: operation.tags?.[0] ?? 'Operations',
    hiddenAs: ['internal', 'compatibility'].find((kind) => operation[`x-${kind}`]),
    parameters: [...unique.values()],
    body: resolve(operation.requestBody),
    responses: Object.entries(operation.responses ?? {}).map(([status, response]) => ({
      ...resolve(response),
      status,
    })),
    // security is a list of alternatives, of which a request must satisfy one. An empty alternative
    // means that credentials are optional.
    security: (operation.security ?? spec.security ?? []).map((alternative) =>
      Object.entries(alternative).map(([name, scopes]) => ({
        ...resolve(spec.components?.securitySchemes?.[name]),
        scopes,
      })),
    ),
  };
}

function readOperations() {
  return Object.entries(spec.paths ?? {}).flatMap(([path, reference]) => {
    const item = resolve(reference);
    const present = Object.keys(item).filter((key) => methods.includes(key));
    return present.map((method) => readOperation(method, path, item));
  });
}

// groupOperations groups operations by service and then by tag, in the spec's order. Each entry of
// x-tagGroups is a service. Tags that are in no such entry belong to a service without a name.
function groupOperations(operations) {
  const declared = new Map((spec.tags ?? []).map((tag) => [tag.name, tag]));
  const ungrouped = new Set([...declared.keys(), ...operations.map(({ tag }) => tag)]);
  const groups = spec['x-tagGroups'] ?? [];
  groups.flatMap((group) => group.tags).forEach((name) => ungrouped.delete(name));
  const readTags = (group) =>
    group.tags.map((name) => ({
      title: name.replace(`${group.name}: `, ''),
      description: declared.get(name)?.description,
      operations: operations.filter(({ tag }) => tag === name),
    }));
  return [...groups, { name: '', tags: [...ungrouped] }]
    .map((group) => ({ ...group, tags: readTags(group).filter((tag) => tag.operations.length) }))
    .filter((group) => group.tags.length > 0);
}

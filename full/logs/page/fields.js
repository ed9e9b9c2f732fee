// The sidebar, which lists fields and their most frequent values among the matching lines.
'use strict';

const maxListedFields = 60;
const maxListedValues = 12;
const initiallyOpenFields = ['service', 'service.name', 'app']; // the first that exists is opened

let fields = []; // from GET /fields, with the most common first

// showFields reloads the list of fields, and the values of the open ones. It reuses the existing
// elements, so that open fields stay open.
async function showFields(signal) {
  const isFirstLoad = fields.length === 0;
  const { items } = await getJSON('fields', signal);
  fields = items.filter(({ path }) => !timeFields.includes(path));

  const existingNodes = new Map(
    [...$('fields').querySelectorAll('details')].map((node) => [node.dataset.path, node]),
  );
  const pathToOpen = isFirstLoad && initiallyOpenFields.find(isKnownField);
  const nodes = fields
    .slice(0, maxListedFields)
    .map(({ path }) => existingNodes.get(path) ?? fieldNode(path, path === pathToOpen));
  $('field-list').replaceChildren(...nodes);
  $('fields').hidden = fields.length === 0;
  for (const node of $('fields').querySelectorAll('details[open]')) showFieldValues(node, signal);
}

const isKnownField = (path) => fields.some((field) => field.path === path);

// fieldNode returns a field's entry, which loads its values when it is first opened.
function fieldNode(path, open) {
  const valueList = make('ul');
  const node = make('details', { open }, make('summary', {}, path), valueList);
  node.dataset.path = path;
  node.ontoggle = () => {
    if (node.open && !valueList.hasChildNodes()) showFieldValues(node, searchRequests.signal);
  };
  return node;
}

// fetchTopValues returns a field's most frequent values as { value, count }. The filter is an
// object with the optional search parameters "q", "from" and "to".
async function fetchTopValues(path, filter, signal) {
  const { items } = await fetchAggregate({ ...filter, by: path, limit: maxListedValues }, signal);
  return items.filter(({ by }) => by).map(({ by, count }) => ({ value: by[path], count }));
}

async function showFieldValues(node, signal) {
  const { path } = node.dataset;
  const valueList = node.lastChild;
  const showHint = (text) => valueList.replaceChildren(make('li', { className: 'hint' }, text));
  try {
    const filter = { q: criteria.q, from: toISO(chart.from), to: toISO(chart.to) };
    const topValues = await fetchTopValues(path, filter, signal);
    if (topValues.length === 0) showHint(t('noValues'));
    else valueList.replaceChildren(...topValues.map((entry) => topValueNode(path, entry)));
  } catch (error) {
    if (!signal.aborted) showHint(error.message);
  }
}

function topValueNode(path, { value, count }) {
  const node = button('', () => addFilter(fieldTerm(path, value)));
  node.title = t('includeHint');
  node.append(make('span', {}, displayText(value)), make('small', {}, numberFormat.format(count)));
  return make('li', {}, node);
}

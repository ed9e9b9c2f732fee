// Builds the row for a log line, and the list of its fields that appears when the row is opened.
'use strict';

const timeFields = ['@timestamp', 'time', 'timestamp', 'ts', '_time'];
const levelFields = ['level', 'severity', 'severity_text', 'log.level', 'lvl', 'levelname'];
const serviceFields = [
  'service',
  'service.name',
  'app',
  'logger',
  'SYSLOG_IDENTIFIER',
  'PROGRAM',
  'container',
];
const messageFields = $('rows').dataset.messageFields.split(' '); // filled in by main.go

const maxSummaryFields = 12; // in a closed row
const lowPriorityField = /^(process|pid|host|hostname|_index|(trace|span|request)_?id)$/i;
const leadingTimestamp = /^\s*(\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:[\d:.,]+(Z|[+-]\d\d:?\d\d)? +)?/;

// Levels are grouped into severities, each of which has a color. The numbers are the levels of the
// Node.js logger pino.
const severityPatterns = {
  error: /^(err|fatal|crit|alert|emerg|panic|severe|[56]0$)/i,
  warn: /^(warn|40$)/i,
  info: /^(info|notice|30$)/i,
  debug: /^(debug|trace|verbose|[12]0$)/i,
  none: /^/, // any other level
};
const severities = Object.keys(severityPatterns);
const severityOf = (level) =>
  severities.find((severity) => severityPatterns[severity].test(level ?? ''));

// displayText returns a value as text without ANSI color codes.
const displayText = (value) => valueText(value).replace(/\x1b\[[ -?]*[@-~]/g, '');

// flattenFields returns the leaves of a JSON value as [path, value] pairs. The elements of an array
// all have the array's path.
function flattenFields(value, path = '') {
  const isLeaf = value === null || typeof value !== 'object' || value instanceof ExactNumber;
  if (isLeaf) return [[path, value]];
  if (Array.isArray(value)) return value.flatMap((element) => flattenFields(element, path));
  return Object.entries(value).flatMap(([key, child]) =>
    flattenFields(child, path ? `${path}.${key}` : key),
  );
}

// displayFields returns the fields of a line, except for _text. That field holds the line's exact
// original text, so it only repeats the other fields.
const displayFields = (item) => flattenFields(item.line).filter(([path]) => path !== '_text');

// summarizeLine returns the texts for the columns of a closed row. No field appears in more than
// one column.
function summarizeLine(item) {
  const remaining = displayFields(item);

  // extract finds the first nonempty field that has one of the paths, removes it from the remaining
  // fields, and returns its text. It returns '' if there is no such field.
  const extract = (...paths) => {
    const index = remaining.findIndex(
      ([path, value]) => paths.includes(path) && value !== null && valueText(value) !== '',
    );
    if (index < 0) return '';
    const [, value] = remaining[index];
    remaining.splice(index, 1);
    return displayText(value);
  };

  // Prefer the level that the server derived, because the chart and queries such as level:error use
  // that level too.
  const level = item.level ?? extract('level');
  if (item.level) extract(...levelFields);
  const service = extract(...serviceFields) || extract('file').replace(/.*\//, '');

  const paths = remaining.map(([path]) => path);
  const [messagePath] = messageFields.flatMap((name) =>
    paths.filter((path) => path.toLowerCase() === name),
  );
  const [message, ...laterLines] = extract(messagePath).replace(leadingTimestamp, '').split('\n');

  const otherFields = remaining
    .filter(([path]) => !timeFields.includes(path))
    .sort(([a], [b]) => lowPriorityField.test(a) - lowPriorityField.test(b))
    .slice(0, maxSummaryFields)
    .map(([path, value]) => `${path}=${displayText(value)}`);
  return { level, service, message, extra: [...laterLines, ...otherFields].join('  ') };
}

// rowNode returns the row of a line. Its details are built when it is first opened.
function rowNode(item) {
  const { level, service, message, extra } = summarizeLine(item);
  const time = Date.parse(item.time);
  const summary = make(
    'summary',
    {},
    make('time', { dateTime: item.time, title: item.time }, formatTime(time, 1)),
    make('span', { className: 'level', textContent: level }),
    make('span', { className: 'service' }, service),
    make(
      'span',
      { className: 'content' },
      make('span', { className: 'text' }, highlight(message)),
      make('span', { className: 'extra' }, highlight(extra)),
    ),
  );
  const details = make('details', {}, summary);
  details.ontoggle = () => {
    if (details.open && !details.querySelector('.line-details'))
      details.append(lineDetails(item, time));
  };
  const row = make('li', { className: severityOf(level) + '-level' }, details);
  row.dataset.id = item.id;
  row.dataset.time = item.time;
  return row;
}

// lineDetails lists all fields of a line, with buttons that filter by their values.
function lineDetails(item, time) {
  const fieldRows = displayFields(item).map(([path, value]) =>
    make(
      'li',
      {},
      make('span', { className: 'path' }, path),
      valueNode(path, value),
      make(
        'span',
        {},
        filterButton('include', path, value),
        ' ',
        filterButton('exclude', path, value),
      ),
    ),
  );
  const surroundingButton = button(t('surroundingLines'), () =>
    changeSearch({ q: '', from: toISO(time - 10 * second), to: toISO(time + 10 * second) }),
  );
  const copyButton = button(t('copy'), async () => {
    await navigator.clipboard.writeText(item.raw);
    copyButton.textContent = t('copied');
  });
  return make(
    'div',
    { className: 'line-details' },
    make('ul', {}, fieldRows),
    make('div', { className: 'tools' }, surroundingButton, navigator.clipboard && copyButton),
  );
}

// valueNode returns the element for a field's value. A trace ID links to all lines of its trace.
function valueNode(path, value) {
  const text = displayText(value);
  const isTraceID = /trace/i.test(path) && /^[0-9a-f]{32}$/i.test(text);
  if (!isTraceID) return make('span', { className: 'value' }, highlight(text));
  const href = '?' + new URLSearchParams({ q: `${quoteField(path)}:${text}` });
  return make('a', { className: 'value', title: t('trace'), href }, text);
}

// filterButton returns a button that adds a filter for a value. action is 'include' or 'exclude'.
function filterButton(action, path, value) {
  const exclude = action === 'exclude';
  const node = button(t(action), () => addFilter(fieldTerm(path, value), { exclude }));
  node.title = t(exclude ? 'excludeHint' : 'includeHint');
  node.ariaLabel = `${t(action)} ${path} ${valueText(value)}`;
  return node;
}

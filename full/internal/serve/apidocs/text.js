// Renders a safe subset of Markdown, and blocks of code.
'use strict';

// renderInline renders `code`, **bold**, *emphasis* and links. Only http and https URLs are linked.
function renderInline(text) {
  const spans = /(`[^`]+`|\*\*[^*]+\*\*|\B\*\w[^*`]*\*\B|\[[^[\]]+\]\(https?:\/\/[^\s)]+\))/;
  return String(text)
    .split(spans)
    .map((part, i) => {
      // split puts the plain text at even indexes and the matched spans at odd ones.
      if (i % 2 === 0) return part;
      if (part.startsWith('`')) return make('code', {}, part.slice(1, -1));
      if (part.startsWith('**')) return make('strong', {}, renderInline(part.slice(2, -2)));
      if (part.startsWith('*')) return make('em', {}, part.slice(1, -1));
      const [, label, href] = part.match(/^\[([^\]]+)\]\((.+)\)$/);
      return make('a', { href, rel: 'noreferrer' }, renderInline(label));
    });
}

// renderTable renders a Markdown table, whose rows start and end with "|". It skips the second row,
// which only separates the header from the body.
function renderTable(text) {
  const renderRow = (row, tag) => {
    const cells = row.split(/(?<!\\)\|/).slice(1, -1);
    const renderCell = (cell) => make(tag, {}, renderInline(cell.trim().replaceAll('\\|', '|')));
    return make('tr', {}, cells.map(renderCell));
  };
  const [head, , ...body] = text.split('\n');
  const rows = body.map((row) => renderRow(row, 'td'));
  return make('table', {}, renderRow(head, 'th'), rows);
}

// renderBlock renders text without blank lines: a heading, a table, or a paragraph and a list.
function renderBlock(text) {
  if (/^#+ .*$/.test(text)) return make('h2', {}, renderInline(text.replace(/^#+ /, '')));
  if (/^\|.*\|\n\|[-:| ]+\|(\n\|.*\|)*$/.test(text)) return renderTable(text);
  if (/^(\|| {4})/.test(text)) return make('pre', {}, text);
  const [paragraph, ...items] = text.split(/^ *(?:[-*]|\d\.) /m);
  const list = items.map((item) => make('li', {}, renderInline(item)));
  return [
    paragraph.trim() && make('p', {}, renderInline(paragraph)),
    list.length > 0 && make(/^ *1\. /m.test(text) ? 'ol' : 'ul', {}, list),
  ];
}

function renderMarkdown(text) {
  if (!text) return null;
  // After the split at code fences, the parts with odd indexes are blocks of code.
  const blocks = String(text)
    .split(/^```.*\n?/m)
    .flatMap((part, i) =>
      i % 2 === 1
        ? make('pre', {}, part)
        : part
            .trim()
            .split(/\n\s*\n/)
            .flatMap(renderBlock),
    );
  return make('div', { className: 'prose' }, blocks);
}

// highlightJSON returns JSON text with its keys and strings marked.
function highlightJSON(text) {
  return text.split(/("(?:\\.|[^"\\])*":?)/).map((part, i) => {
    if (i % 2 === 0) return part;
    return make('span', { className: part.endsWith(':') ? 'key' : 'string' }, part);
  });
}

// copyText copies an element's text and reports whether that worked. A page on plain HTTP has no
// navigator.clipboard, so the function then selects the text and uses the older copy command.
async function copyText(element) {
  try {
    await navigator.clipboard.writeText(element.textContent);
    return true;
  } catch {
    getSelection().selectAllChildren(element);
    return document.execCommand('copy');
  }
}

// renderCode returns a titled block of code with a copy button.
function renderCode(title, content, onCopied) {
  const code = make('pre', { tabIndex: 0 }, content);
  const copy = button('Copy', async () => {
    copy.textContent = (await copyText(code)) ? 'Copied' : 'Press Ctrl+C';
    await sleep(1500);
    copy.textContent = 'Copy';
    onCopied?.();
  });
  copy.ariaLive = 'polite';
  return make('div', { className: 'code' }, make('div', { className: 'row' }, title, copy), code);
}

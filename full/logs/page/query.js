// Builds terms of the query language, and highlights a query's words in the results.
'use strict';

const maxTermValueLength = 300;

function quote(text) {
  const escaped = text
    .replace(/[\\"]/g, '\\$&')
    .replaceAll('\n', '\\n')
    .replaceAll('\r', '\\r')
    .replaceAll('\t', '\\t');
  return `"${escaped}"`;
}

// isBareWord reports whether a text can appear in a query without quotes.
const isBareWord = (text) =>
  /^[\p{L}\p{M}\p{N}_]+$/u.test(text) && !/^(AND|OR|NOT|TO|IN)$/.test(text);

// quoteField returns a field's path for a query, in quotes if it needs them. Paths such as
// http.status and @timestamp do not.
function quoteField(path) {
  const parts = path.replace(/^@/, '').split(/[.@/-]/);
  return parts.every(isBareWord) ? path : quote(path);
}

// fieldTerm returns a term that matches a value of a field. If the value is a single word, the term
// searches for that word. If the value is very long, the term searches for its first words as a
// phrase. Any other value must match exactly.
function fieldTerm(path, value) {
  const field = quoteField(path);
  const text = valueText(value);
  if (isBareWord(text)) return `${field}:${text}`;
  if (text.length <= maxTermValueLength) return `${field}:=${quote(text)}`;
  const firstWords = text.slice(0, maxTermValueLength).replace(/\S*$/, '');
  return `${field}:${quote(firstWords)}`;
}

// addFilter adds a term or its negation to the query, and searches again. If the query already has
// the term or its negation, the existing one is removed first.
function addFilter(term, { exclude = false } = {}) {
  const padded = ` ${criteria.q} `;
  const existing = padded.includes(` NOT ${term} `) ? ` NOT ${term} ` : ` ${term} `;
  let q = padded.replace(existing, ' ').trim();
  if (/\bOR\b/.test(q)) q = `(${q})`;
  changeSearch({ q: `${q} ${exclude ? 'NOT ' : ''}${term}`.trim() });
}

// Matches a quoted phrase (group 1) or a bare term (group 2) that does not follow NOT. A term must
// start the query, or follow a space or an opening parenthesis.
const positiveTerm = /(?<![^\s(])(?<!NOT\s+)(?:"((?:[^"\\]|\\.)+)"|([^\s"()~<>=*-][^\s"()*]*))/gu;

// freeTextTerms returns the words and phrases that a query looks for in any field.
function freeTextTerms(q) {
  const namesField = (term) => fields.some(({ path }) => term.startsWith(path + ':'));
  return [...q.matchAll(positiveTerm)]
    .filter(([, , bareTerm]) => !bareTerm || !namesField(bareTerm))
    .map(([, phrase, bareTerm]) => phrase ?? bareTerm)
    .filter((term) => !/^(AND|OR|NOT)$/.test(term));
}

// buildHighlightPattern returns a RegExp that finds a query's free-text terms in a line, or null if
// there are none. The RegExp matches only entire words, and allows any punctuation between the
// words of a phrase.
function buildHighlightPattern(q) {
  const wordChar = '[\\p{L}\\p{M}\\p{N}_]';
  const separator = '[^\\p{L}\\p{M}\\p{N}_]+';
  const patterns = [];
  for (const term of freeTextTerms(q)) {
    const pattern = term.match(/[\p{L}\p{M}\p{N}_]+/gu)?.join(separator);
    if (!pattern) continue;
    // A Korean word may be followed by a particle without a space.
    const allowsSuffix = /\p{Script=Hangul}$/u.test(pattern);
    patterns.push(allowsSuffix ? pattern : `${pattern}(?!${wordChar})`);
  }
  if (patterns.length === 0) return null;
  return new RegExp(`(?<!${wordChar})(${patterns.join('|')})`, 'giu');
}

let highlightPattern = null; // for the current query

// highlight splits a text into plain strings and <mark> elements for the query's matches. Splitting
// at a pattern with one group puts the matches at the odd indexes.
function highlight(text) {
  if (!highlightPattern) return [text];
  return text.split(highlightPattern).map((part, i) => (i % 2 ? make('mark', {}, part) : part));
}

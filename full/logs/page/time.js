// Parses and formats times, and handles the control for the time range. Times and durations are in
// milliseconds.
'use strict';

const second = 1_000;
const minute = 60 * second;
const hour = 60 * minute;
const day = 24 * hour;
const durationUnits = { ms: 1, s: second, m: minute, h: hour, d: day, w: 7 * day };

// The choices of the range control. Each key is the value of the URL parameter "from".
const presetRanges = {
  '-15m': t('minutes15'),
  '-1h': t('hour'),
  '-24h': t('hours24'),
  '-7d': t('days7'),
  '-30d': t('days30'),
  '': t('allTime'),
};

// parseTime parses the value of the URL parameter "from" or "to". It returns null if the text is
// empty, or is in a format that the page cannot parse. The server may still accept that format.
function parseTime(text) {
  return parseRelativeTime(text) ?? parseLocalTime(text) ?? parseISOTime(text);
}

// parseRelativeTime parses a time in the past, such as 15m, -1h30m or now-2d.
function parseRelativeTime(text) {
  const match = /^(?:now)?-?((?:\d+(?:ms|[smhdw]))+)$/.exec(text);
  if (!match) return null;
  let time = serverNow();
  for (const [, amount, unit] of match[1].matchAll(/(\d+)(ms|[smhdw])/g)) {
    time -= amount * durationUnits[unit];
  }
  return time;
}

// Matches an optional date (group 1) and an optional time of day (group 2).
const localTimePattern =
  /^(\d{4}-\d\d-\d\d|\d{1,2} [A-Z][a-z]{2,3}(?: \d{4})?|today|오늘)? ?(\d{1,2}:\d\d(?::\d\d(?:\.\d+)?)?)?$/;

// parseLocalTime parses the output of formatTime, such as 22:47 or 31 Jan 22:47, in the browser's
// time zone. A time without a date refers to today, or to yesterday if that time is still to come
// today.
function parseLocalTime(text) {
  const [, date = '', timeOfDay = ''] = localTimePattern.exec(text) ?? [];
  if (!date && !timeOfDay) return null;
  const time = Date.parse(`${completeDate(date)} ${timeOfDay || '00:00'}`);
  return date || time <= serverNow() ? time : time - day;
}

// completeDate returns a date with a year, in a format that Date.parse reads as local time.
function completeDate(date) {
  const today = new Date();
  if (['', 'today', '오늘'].includes(date)) return today.toDateString();
  const endsWithMonth = / [A-Z][a-z]+$/.test(date);
  return endsWithMonth ? `${date} ${today.getFullYear()}` : date.replaceAll('-', '/');
}

function parseISOTime(text) {
  const time = /^\d{4}-/.test(text) ? Date.parse(text) : NaN;
  return Number.isNaN(time) ? null : time;
}

const toISO = (time) => new Date(time).toISOString();

// Dates look like 2026-01-31 in Korean, and 31 Jan 2026 in English. They do not follow the
// browser's locale, because parseLocalTime must be able to read them.
const fullDateFormat = ko
  ? new Intl.DateTimeFormat('sv', { dateStyle: 'short' })
  : new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short', year: 'numeric' });
const thisYearFormat = ko
  ? fullDateFormat
  : new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' });
const clockFormat = new Intl.DateTimeFormat('en-GB', {
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  fractionalSecondDigits: 3,
});

// formatDate returns a short date, or '' for today.
function formatDate(date) {
  const today = new Date();
  if (date.toDateString() === today.toDateString()) return '';
  return (date.getFullYear() === today.getFullYear() ? thisYearFormat : fullDateFormat).format(
    date,
  );
}

// formatTime formats a time down to days, minutes, seconds or milliseconds. The precision is the
// smallest duration that the text must distinguish. Today's date is omitted, unless the text would
// otherwise be empty.
function formatTime(time, precision) {
  const date = formatDate(new Date(time));
  if (precision >= day) return date || t('today');
  let layout = 'hh:mm:ss.mmm';
  if (precision >= second) layout = 'hh:mm:ss';
  if (precision >= minute) layout = 'hh:mm';
  return `${date} ${clockFormat.format(time).slice(0, layout.length)}`.trim();
}

// showRange updates the range control. A range that is not a preset gets an option of its own.
function showRange() {
  const isPreset = !criteria.to && Boolean(presetRanges[criteria.from]);
  const options = Object.entries(presetRanges).map(([value, text]) => new Option(text, value));
  if (!isPreset) {
    const from = formatBound(criteria.from) || t('beginning');
    const to = formatBound(criteria.to) || t('now');
    options.push(new Option(`${from} – ${to}`, 'current'));
  }
  $('range').replaceChildren(...options, new Option(t('customRange'), 'custom'));
  $('range').value = isPreset ? criteria.from : 'current';
  $('zoom-out').hidden = isPreset;
  $('custom').hidden = true;
}

function formatBound(text) {
  const time = parseTime(text);
  return time === null ? text : formatTime(time, second);
}

// toInputValue formats a time for an input of the type datetime-local.
function toInputValue(time) {
  const zoneOffset = new Date(time).getTimezoneOffset() * minute;
  return toISO(time - zoneOffset).slice(0, 'yyyy-mm-ddThh:mm:ss'.length);
}

$('range').onchange = () => {
  if ($('range').value !== 'custom') return changeSearch({ from: $('range').value, to: '' });
  $('from').value = toInputValue(chart?.from ?? serverNow() - hour);
  $('to').value = toInputValue(chart?.to ?? serverNow());
  $('custom').hidden = false;
  $('from').focus();
};

$('custom-apply').onclick = () => {
  const boundOf = (input) => input.value && toISO(Date.parse(input.value));
  changeSearch({ from: boundOf($('from')), to: boundOf($('to')) });
};

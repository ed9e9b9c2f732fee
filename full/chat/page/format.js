// Turns times, counts and messages into text.
'use strict';

// The page falls back to English for languages other than Korean, so its dates do too.
const dateLocale = /^(en|ko)\b/i.test(locale) ? locale : 'en';
const timeFormat = new Intl.DateTimeFormat(dateLocale, { hour: 'numeric', minute: '2-digit' });

const formatTime = (at) => timeFormat.format(new Date(at));
const isSameDay = (a, b) => new Date(a).toDateString() === new Date(b).toDateString();

// dateFormatter returns a function that formats a date. The year is omitted for the current year.
function dateFormatter(options) {
  const thisYear = new Intl.DateTimeFormat(dateLocale, options);
  const otherYear = new Intl.DateTimeFormat(dateLocale, { ...options, year: 'numeric' });
  return (at) => {
    const date = new Date(at);
    const format = date.getFullYear() === new Date().getFullYear() ? thisYear : otherYear;
    return format.format(date);
  };
}

const formatDay = dateFormatter({ weekday: 'long', month: 'long', day: 'numeric' });
const formatShortDay = dateFormatter({ month: 'short', day: 'numeric' });
const formatRecent = (at) => (isSameDay(at, Date.now()) ? formatTime(at) : formatShortDay(at));

const formatMemberCount = (count) => t(count === 1 ? '{0} member' : '{0} members', count);
const joinParts = (...parts) => parts.filter(Boolean).join(' · ');

// translationOf takes an object such as { en: 'Sold', ko: '판매 완료' }, and returns the text in the
// page's language, or '' if there is none.
function translationOf(translations) {
  const text = translations?.[ko ? 'ko' : 'en'];
  return typeof text === 'string' ? text : '';
}

// textOf returns a message's text. A system message can have translations in data.text.
const textOf = (message) => (message.type && translationOf(message.data?.text)) || message.text;

// summaryOf returns the text that represents a message in a list or a quote.
function summaryOf(message) {
  if (message.deleted) return t('Deleted message');
  return textOf(message) || t('Attachment');
}

function summaryWithSender(message) {
  if (message.type) return summaryOf(message);
  if (message.from === me) return t('You: {0}', summaryOf(message));
  return `${nameOf(message.from)}: ${summaryOf(message)}`;
}

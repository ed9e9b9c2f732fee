// Helpers for all sections of the account page.
'use strict';

const t = translator(korean);

// api sends a request to auth and returns the response's JSON. If the session has ended, it reloads
// the page, and the reload opens the login page.
async function api(method, path, json) {
  try {
    return await request(method, path, json);
  } catch (error) {
    if (['token-invalid', 'unauthenticated'].includes(error.code)) location.reload();
    throw error;
  }
}

const dateFormat = new Intl.DateTimeFormat(locale, { dateStyle: 'medium', timeStyle: 'short' });
const formatDate = (text) => dateFormat.format(new Date(text));
const joinDetails = (...details) => details.filter(Boolean).join(' · ');

function listItem(title, details, control) {
  return make(
    'li',
    {},
    make('div', {}, title, make('small', {}, joinDetails(...details))),
    control,
  );
}

// itemButton returns a list item's button. Screen readers also announce the item's name.
function itemButton(text, name, section, action) {
  return Object.assign(actionButton(text, section, action), { ariaLabel: `${text}: ${name}` });
}

// confirmDelete shows a dialog, and resolves to true if the user confirms. The warnings are
// highlighted above the text.
function confirmDelete(title, text, warnings = []) {
  $('confirm-dialog-title').textContent = title;
  $('confirm-dialog-text').textContent = text;
  $('confirm-dialog-warnings').replaceChildren(
    ...warnings.map((warning) => make('li', {}, warning)),
  );
  return confirmWith($('confirm-dialog'), $('confirm-dialog-yes'), $('confirm-dialog-no'));
}

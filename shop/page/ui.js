// This file has the helpers for showing things, which all parts of the page share.

import { explain } from './errors.js';

// ui has the elements by ID. They stay usable after a logout has removed them from the document.
const withID = [...document.querySelectorAll('[id]')];
export const ui = Object.fromEntries(withID.map((found) => [found.id, found]));

export const showStatus = (...content) => ui.status.replaceChildren(...content);
export const showOutage = (isDown) => ui.outage.toggleAttribute('hidden', !isDown);
export const announceChange = () => dispatchEvent(new Event('listingschange'));

// The banner follows the user only until their next gesture, or it would cover a phone's page.
const watched = { subtree: true, childList: true, attributeFilter: ['hidden'] };
new MutationObserver(() => ui.banner.classList.add('pinned')).observe(ui.banner, watched);
for (const gesture of ['click', 'wheel', 'touchmove']) {
  addEventListener(gesture, () => ui.banner.classList.remove('pinned'), { capture: true });
}

// Shows what the page is waiting for. Unlike the status, this stays during other actions.
export function showWaiting(text, promise) {
  const line = ui.waiting.appendChild(element('p', { className: 'note' }, text));
  return promise.finally(() => line.remove());
}

export function showError(error) {
  if (error.name !== 'AbortError') showStatus(explain(error)); // Otherwise its user has left.
}

export const dateAndTime = (time) =>
  new Date(time).toLocaleString([], { dateStyle: 'short', timeStyle: 'short' });

// append never parses a string as HTML, so user text stays text.
export function element(tag, properties, ...children) {
  const created = Object.assign(document.createElement(tag), properties);
  created.append(...children);
  return created;
}

// Returns an event handler that shows errors, and ignores a second press while it works.
export const action = (work) => async (event) => {
  event.preventDefault();
  const target = event.currentTarget;
  if (target.ariaBusy) return;
  target.ariaBusy = 'true';
  showStatus();
  try {
    await work(target, event);
  } catch (error) {
    showError(error);
  }
  target.ariaBusy = null;
};

// Like action, for a form that changes something. Its fields are read-only until the outcome is
// known. Otherwise the user could type new text, and think that the success is about that text.
export const submission = (text, work) => action((form) => {
  const setReadOnly = (readOnly) => [...form].forEach((field) => (field.readOnly = readOnly));
  setReadOnly(true);
  return showWaiting(text, work(form)).finally(() => setReadOnly(false));
});

// A title is isolated, so that a right-to-left mark in it cannot reorder the text around it.
export const isolated = (title) => element('bdi', {}, title);
export const button = (label, work) => element('button', { onclick: action(work) }, label);

// Each line is its own block, so that a right-to-left mark in a title cannot reorder the other.
export function row(text, details, ...buttons) {
  const lines = element('div', {}, text, element('small', {}, ...details));
  return element('li', { className: 'row' }, lines, ...buttons);
}

// Returns a function that calls update, and shows its error in note until a later call succeeds.
// The calls take turns, so that a slow response cannot replace a newer one.
export function inTurns(note, update) {
  let last = Promise.resolve();
  return () => {
    last = last.then(update).then(() => '', explain).then((text) => {
      if (note.textContent !== text) note.textContent = text; // A screen reader would repeat it.
    });
    return last;
  };
}

// Leaves the rows of unchanged items in place, so the user keeps their focus and scroll position.
// If the focused row is gone, the next row gets the focus. Its button does not, or a second Enter
// could buy that item.
export function showRows(list, items, createRow) {
  const keys = items.map((item) => JSON.stringify(item));
  const wanted = new Set(keys);
  const kept = new Map();
  for (const old of [...list.children]) {
    if (wanted.has(old.key)) {
      kept.set(old.key, old);
      continue;
    }
    const hasFocus = old.contains(document.activeElement);
    if (hasFocus) (old.nextSibling ?? list).focus({ preventScroll: true });
    old.remove();
  }
  let following = list.firstChild;
  keys.forEach((key, i) => {
    const shown = kept.get(key) ?? Object.assign(createRow(items[i]), { key, tabIndex: -1 });
    if (shown === following) following = following.nextSibling;
    else list.insertBefore(shown, following);
  });
  list.classList.add('loaded');
}

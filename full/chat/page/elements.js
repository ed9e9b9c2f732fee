// Elements and DOM helpers that several parts of the page use.
'use strict';

// classes takes an object of flags, and returns the names of the truthy ones as a className.
const classes = (flags) =>
  Object.keys(flags)
    .filter((name) => flags[name])
    .join(' ');

// setText changes an element's text only if it differs, so that the user's text selection is kept
// and a screen reader does not announce the text again.
function setText(node, text) {
  if (node.textContent !== text) node.textContent = text;
}

// setLink points a link at a URL, or hides it if the URL is empty.
function setLink(link, url) {
  link.hidden = !url;
  if (url) link.href = url;
}

// updateChildren makes the children of the parent element match a list of items. Each item is an
// object { key, view, build }, where key identifies the child, view is the data that the child
// shows, and build(view) creates the child. A child is rebuilt only if its view has changed. The
// focus stays where it was.
function updateChildren(parent, items) {
  const unused = new Map(Array.from(parent.children, (node) => [node.dataset.key, node]));
  const focused = document.activeElement;
  let position = parent.firstElementChild;
  for (const { key, view, build } of items) {
    const viewJSON = JSON.stringify(view);
    let node = unused.get(key);
    unused.delete(key);
    if (node?.viewJSON !== viewJSON) {
      const fresh = build(view);
      fresh.dataset.key = key;
      fresh.viewJSON = viewJSON;
      if (node === position) position = fresh;
      if (node) replaceKeepingFocus(node, fresh);
      node = fresh;
    }
    if (node === position) position = position.nextElementSibling;
    else parent.insertBefore(node, position);
  }
  for (const node of unused.values()) node.remove();
  if (focused !== document.activeElement && parent.contains(focused)) {
    focused.focus({ preventScroll: true }); // moving an element drops the focus
  }
}

function replaceKeepingFocus(node, fresh) {
  const hadFocus = node.contains(document.activeElement);
  node.replaceWith(fresh);
  if (hadFocus) fresh.querySelector('[tabindex], a, button')?.focus({ preventScroll: true });
}

// makeAvatar shows the first letter of a name, on a color that depends on the name. If an image is
// given and loads successfully, it covers the letter.
function makeAvatar(name, { square, small, online, image } = {}) {
  const className = classes({ avatar: true, square, small, online });
  const avatar = make('span', { className, ariaHidden: 'true' }, [...name][0] ?? '·');
  // Hash the name to a hue between 0 and 359 degrees.
  let hue = 7;
  for (const character of name) hue = (hue * 31 + character.codePointAt(0)) % 360;
  avatar.style.setProperty('--hue', hue);
  if (image) {
    const onerror = (event) => event.target.remove();
    avatar.append(make('img', { referrerPolicy: 'no-referrer', alt: '', onerror, src: image }));
  }
  return avatar;
}

const formatBadge = (count) => (count > 99 ? '99+' : String(count));

// makeConfirmButton returns a button that asks for confirmation on the first press, and runs its
// action on the second.
function makeConfirmButton(label, action) {
  // In Safari, pressing a button without a tabindex blurs it, so the second press would cancel the
  // first. See isMouseFocusable in WebKit's Source/WebCore/html/HTMLFormControlElement.cpp.
  const node = make('button', { className: 'wrong-button', tabIndex: 0 }, label);
  node.onblur = () => {
    node.textContent = label;
    delete node.dataset.confirming;
  };
  node.onclick = () => {
    if (node.dataset.confirming) return action();
    node.dataset.confirming = 'yes';
    node.textContent = t('{0}? Confirm', label);
    node.focus(); // assistive technology can click a button without focusing it
  };
  return node;
}

// makePersonRow returns a list item with a user's name, a note and an optional control.
function makePersonRow({ name, login, note, online }, control) {
  const details = joinParts(login && '@' + login, note);
  const label = make('span', {}, name, make('small', {}, details));
  return make('li', {}, makeAvatar(name, { small: true, online }), label, control);
}

for (const dialog of document.querySelectorAll('dialog')) {
  dialog.onclick = (event) => {
    const isBackdrop = event.target === dialog && !isInside(event, dialog);
    if (isBackdrop || event.target.closest('[data-close]')) dialog.close();
  };
}

function isInside({ clientX, clientY }, node) {
  const { left, right, top, bottom } = node.getBoundingClientRect();
  return clientX >= left && clientX <= right && clientY >= top && clientY <= bottom;
}

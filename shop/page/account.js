// This file logs users in and out, and changes their password.

import {
  hasLeft, logIn, logOut, onCode, postAsVisitor, request, signal, tokens, user,
} from './api.js';
import { hasUnsentMessages } from './chat.js';
import { action, showOutage, showStatus, ui } from './ui.js';

// Removing the user's part of the page needs no network, unlike a reload.
signal.addEventListener('abort', () => {
  ui.account.remove();
  ui.app.remove();
  document.title = ui.shopName.textContent;
  ui.entrance.hidden = false;
  showOutage(false);
  if (!user) return;
  showStatus('Your session has ended. This happens after a logout in another window, a change of ' +
    'your password, a ban, or 30 days without a visit.');
});

function followOtherTabs() {
  if (hasLeft() && tokens().user) location.reload();
}
addEventListener('storage', followOtherTabs);
addEventListener('pageshow', followOtherTabs); // A page in the back/forward cache misses events.

// A visitor's invitation stays in the address, so it survives a reload. A user's must not, or they
// would pass it on with the shop's address. Pasting a link into an open tab only changes the hash.
const readInvitation = () => location.hash.split('#invitation=')[1];
function hideInvitation() {
  if (tokens().user && readInvitation()) history.replaceState(null, '', location.pathname);
}
hideInvitation();
addEventListener('hashchange', hideInvitation);
addEventListener('hashchange', () => showStatus()); // An error about the previous link is outdated.

// Password managers need these forms' autocomplete, with which Back would restore their text.
addEventListener('pagehide', () => [ui.login, ui.recover].forEach((form) => form.reset()));

ui.logout.onclick = action(() => {
  if (hasUnsentMessages() && !confirm('Log out, and lose your unsent messages?')) return;
  logOut().catch(console.warn);
  showStatus('You have logged out.');
});

ui.login.onsubmit = action(async (form, event) => {
  const login = form.login.value;
  const password = form.password.value;
  if (event.submitter?.value !== 'signup') return logIn(login, password);
  await postAsVisitor('/auth/signup', { login, password, invitation: readInvitation() });
  await logIn(login, password).catch(onCode('credentials-wrong', () => {
    throw new Error('This login is taken.');
  }));
});

// A code works once, so the retry after a lost response fails although the password has changed.
ui.recover.onsubmit = action(async (form) => {
  const login = form.login.value;
  const password = form.password.value;
  const reset = { login, code: form.code.value, new_password: password };
  const failure = await postAsVisitor('/auth/password/reset', reset).then(() => null, (e) => e);
  await logIn(login, password).catch((error) => {
    throw failure ?? error;
  });
});

// After a lost response, the new password is already the current one.
ui.changePassword.onsubmit = action(async (form) => {
  const new_password = form.password.value;
  const change = (password) => request('POST', '/auth/password', { password, new_password });
  await change(form.current.value)
    .catch(onCode('credentials-wrong', () => change(new_password)))
    .catch(onCode('credentials-wrong', () => {
      throw new Error('The current password is wrong.');
    }));
  form.reset();
  showStatus('Your password is changed, and your other devices are logged out.');
});

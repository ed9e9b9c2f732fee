// This file logs users in and out, and changes their password.

import {
  hasLeft, logIn, logOut, onCode, postAsVisitor, request, revokeSession, signal, tokens, user,
} from './api.js';
import { hasUnsentMessages } from './chat.js';
import { action, showError, showOutage, showStatus, showWaiting, submission, ui } from './ui.js';

// Removing the user's part of the page needs no network, unlike a reload.
signal.addEventListener('abort', () => {
  ui.account.remove();
  ui.app.remove();
  ui.waiting.replaceChildren();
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

const finishLogout = () =>
  showWaiting('Keep this tab open to finish the logout…', revokeSession());
if (sessionStorage.toRevoke) finishLogout();

ui.logout.onclick = action(() => {
  if (hasUnsentMessages() && !confirm('Log out, and lose your unsent messages?')) return;
  logOut();
  finishLogout();
  showStatus('You have logged out.');
});

// This does not wait for the result, so a second press replaces the first.
ui.login.onsubmit = action((form, { submitter }) => {
  const enter = submitter?.value === 'signup' ? signUp : logIn;
  showStatus(`Logging in as ${form.login.value}…`);
  enter(form.login.value, form.password.value).catch(showError);
});

async function signUp(login, password) {
  await postAsVisitor('/auth/signup', { login, password, invitation: readInvitation() });
  await logIn(login, password).catch(onCode('credentials-wrong', () => {
    throw new Error('This login is taken.');
  }));
}

// If a response is lost, the retry fails although the password has changed. Only then does this try
// the new password, because each wrong one counts against the user's limit.
const afterLostResponse = (code, tryNewPassword) => onCode(code, (error) => {
  if (!error.isRetry) throw error;
  return tryNewPassword().catch(onCode('credentials-wrong', () => Promise.reject(error)));
});

ui.recover.onsubmit = submission('Setting the password…', (form) => {
  const login = form.login.value;
  const password = form.password.value;
  const enter = () => logIn(login, password);
  const reset = { login, code: form.code.value, new_password: password };
  return postAsVisitor('/auth/password/reset', reset)
    .then(enter, afterLostResponse('reset-code-wrong', enter));
});

// The status names the field, so it is also true if the user has swapped the two before a retry.
ui.changePassword.onsubmit = submission('Changing your password…', async (form) => {
  const new_password = form.password.value;
  const change = (password) => request('POST', '/auth/password', { password, new_password });
  await change(form.current.value)
    .catch(afterLostResponse('credentials-wrong', () => change(new_password)))
    .catch(onCode('credentials-wrong', () => {
      throw new Error('The current password is wrong.');
    }));
  form.reset();
  showStatus('What you typed under “New password” is now your password. ' +
    'Your other devices are logged out.');
});

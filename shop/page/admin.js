// This file has the administrator's forms. The services reject anyone else's requests.

import { isDemo, onCode, request } from './api.js';
import { currency, parseAmount, walletOf, won } from './money.js';
import { action, dateAndTime, inTurns, showStatus, submission, ui } from './ui.js';

let me;

// Finds out whether the user is the administrator, unless that is known, and shows them the forms.
export async function loadRole() {
  if (me) return;
  me = await request('GET', '/shop/me');
  if (!me.is_admin) return;
  ui.admin.hidden = false;
  ui.invite.hidden = isDemo; // Anyone can sign up there.
  ui.scope.append(new Option('All neighborhoods', 'all', true, true));
  updateBackupNote();
}

export const updateBackupNote = inTurns(ui.backupNote, async () => {
  if (!me?.is_admin) return;
  const { backup_copy } = await request('GET', '/health');
  if (backup_copy !== 'stale') return;
  throw new Error('The backup has not reached the other machine for over an hour. ' +
    'See “Back up” in docs/backup.md.');
});

async function createInvitation(form) {
  const { code, expires_at } = await request('POST', '/auth/invitations', {});
  form.link.value = `${location.origin}/#invitation=${code}`;
  form.expiry.value = `Anyone with this link can sign up until ${dateAndTime(expires_at)}.`;
}

async function revokeInvitations(form) {
  if (!confirm('Revoke all invitation links? Existing users keep their accounts.')) return;
  await request('DELETE', '/auth/invitations');
  form.reset();
  showStatus('All invitation links are revoked.');
}

ui.invite.onsubmit = action((form, { submitter }) =>
  submitter?.value === 'revoke' ? revokeInvitations(form) : createInvitation(form));

// A login becomes part of a path, so it must not have a slash.
function readLogin(form) {
  const login = form.login.value.trim().toLowerCase();
  if (!/^[a-z0-9][\w.-]*$/.test(login)) throw new Error('There is no user with this login.');
  return login;
}

// The receipt is the idempotency key, so it pays once, even if it is entered again on another day.
ui.deposit.onsubmit = submission('Depositing…', async (form) => {
  const login = readLogin(form);
  const amount = parseAmount(form.amount.value);
  const receipt = form.receipt.value.trim();
  if (amount === 0) throw new Error(`The amount must be at least ${won(1)}.`);
  if (!/^[!-~]{1,255}$/.test(receipt)) {
    throw new Error("A receipt's number can have up to 255 ASCII characters, but no spaces.");
  }
  // Pay would store a rejection under the key, so a mistyped login must fail before the transfer.
  const to = walletOf(login);
  await request('GET', `/pay/accounts/${to}`);
  if (!confirm(`Deposit ${won(amount)} for ${login}?`)) return;

  const transfer = { from: me.cash_account, to, amount: { amount: String(amount), currency } };
  const { isReplayed, created_at } = await request('POST', '/pay/transfers', transfer, receipt)
    .catch(onCode('idempotency-key-reused', () => {
      throw new Error('Nothing was deposited, because this receipt was already used with another ' +
        'login, amount or letter case. Check it, because a new number could pay twice.');
    }));
  form.reset();
  // After a retry, the page cannot tell whether the deposit is new, so it always shows the time.
  const details = `${won(amount)} for ${login} on ${dateAndTime(created_at)}`;
  if (isReplayed) showStatus(`The receipt ${receipt} was already deposited: ${details}.`);
  else showStatus(`You deposited ${details}. Each receipt pays only once.`);
});

function showResetCode(login = '', code = '') {
  ui.resetCode.owner.value = `Give this code only to ${login}. ` +
    'It opens their account and wallet for an hour.';
  ui.resetCode.code.value = code;
  ui.issuedCode.hidden = !code;
}

ui.resetCode.oninput = () => showResetCode();
ui.resetCode.onsubmit = submission('Creating a reset code…', async (form) => {
  showResetCode();
  const login = readLogin(form);
  const { code } = await request('POST', `/auth/users/${login}/reset-code`, {});
  showResetCode(login, code);
});

ui.copyCode.onclick = action(async () => {
  const failure = () => 'The browser has blocked that. Click the code, and copy it yourself.';
  const copying = navigator.clipboard.writeText(ui.resetCode.code.value);
  showStatus(await copying.then(() => 'The code is copied.', failure));
});

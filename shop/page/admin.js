// This file has the administrator's forms. The services reject anyone else's requests.

import { isDemo, onCode, request } from './api.js';
import { currency, parseAmount, walletOf, won } from './money.js';
import { action, dateAndTime, inTurns, showStatus, ui } from './ui.js';

export function enableAdmin(cashAccount) {
  ui.admin.hidden = false;
  ui.scope.append(new Option('All neighborhoods', 'all', true, true));
  ui.deposit.onsubmit = action((form) => deposit(form, cashAccount));
  ui.resetCode.onsubmit = action(createResetCode);
  ui.invite.hidden = isDemo; // Anyone can sign up there.
  ui.invite.onsubmit = action((form, { submitter }) =>
    submitter?.value === 'revoke' ? revokeInvitations(form) : createInvitation(form));
}

export const updateBackupNote = inTurns(ui.backupNote, async () => {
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

// A login becomes part of a path, so it must not have a slash.
function readLogin(form) {
  const login = form.login.value.trim().toLowerCase();
  if (!/^[a-z0-9][\w.-]*$/.test(login)) throw new Error('There is no user with this login.');
  return login;
}

// The receipt is the idempotency key, so it pays once, even if it is entered again on another day.
async function deposit(form, from) {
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

  const transfer = { from, to, amount: { amount: String(amount), currency } };
  const { isReplayed } = await request('POST', '/pay/transfers', transfer, receipt)
    .catch(onCode('idempotency-key-reused', () => {
      throw new Error('Nothing was deposited, because another transfer has used this receipt.');
    }));
  form.reset();
  if (isReplayed) showStatus(`The receipt ${receipt} was already deposited. It pays only once.`);
  else showStatus(`You have deposited ${won(amount)} for ${login}.`);
}

async function createResetCode(form) {
  form.code.value = '';
  const login = readLogin(form);
  const { code } = await request('POST', `/auth/users/${login}/reset-code`, {});
  form.code.value = code;
  showStatus(`Give this code only to ${login}. It opens their account and wallet for an hour.`);
}

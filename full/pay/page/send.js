// The form that sends money. Before it pays a person, it shows their name and asks for confirmation.
'use strict';

// The number of edits of each field, by its ID. Text that is typed after a submit belongs to the next
// transfer, so a late response must not clear it.
const editCounts = {};

const typedReceiver = () => $('to').value.trim();

// findPayee returns the user with the given login, with a label such as "수진 (@sujin)".
async function findPayee(login) {
  const payee = await request('GET', 'users/' + encodeURIComponent(login));
  const hasName = payee.name !== payee.user && payee.name !== login.slice(1);
  return { ...payee, label: hasName ? `${payee.name} (${login})` : login };
}

async function describeReceiver(to) {
  if (!to || to === '@' || accounts.has(to)) return '';
  if (!to.startsWith('@')) return t('isAccountID');
  return findPayee(to).then((payee) => t('goesTo', payee.label), explain);
}

// readTransfer returns the request body for the form's transfer. The caller adds the receiver.
function readTransfer() {
  const body = {
    from: $('from').value.trim(),
    amount: readAmount($('amount'), $('currency').value),
    memo: $('memo').value,
    reference: $('reference').value.trim(),
    escrow: $('escrow').checked,
    hold: $('hold').checked || $('escrow').checked,
  };
  if (!body.from) throw new Error(t('noWallet'));
  return body;
}

// askUser shows a dialog, and resolves to whether the user agreed.
function askUser(title, hint, agreeText) {
  $('confirm-title').textContent = title;
  $('confirm-hint').textContent = hint;
  $('confirm-yes').textContent = agreeText;
  return confirmWith($('confirm'), $('confirm-yes'), $('confirm-no'));
}

// confirmTransfer returns the body to send and the receiver's label, or null if the user cancels.
async function confirmTransfer() {
  const body = readTransfer();
  const to = typedReceiver();
  if (to === body.from) throw new Error(t('toYourself'));
  if (!to.startsWith('@')) return { body: { ...body, to }, label: to };

  const { user, label, accounts: wallets } = await findPayee(to);
  const wallet = wallets.find(({ currency }) => currency === body.amount.currency);
  if (wallet?.id === body.from) throw new Error(t('toYourself'));
  if (!wallet && body.hold) throw new Error(t('cannotHold', label));
  const question = body.hold ? 'confirmHold' : 'confirmSend';
  const title = t(question, formatMoney(body.amount), label);
  if (!(await askUser(title, wallet ? '' : t('claimLater'), t('send')))) return null;
  // Send the user's ID instead of the login. The money then reaches the person who was shown, even
  // if another user takes over the login in the meantime.
  return { body: { ...body, [wallet ? 'to_user' : 'recipient']: user }, label };
}

$('transfer').onsubmit = writeAction(
  { form: $('transfer'), button: $('send'), errorNode: $('transfer-error') },
  async () => {
    $('transfer-status').textContent = '';
    const submittedAt = performance.now();
    const countsAtSubmit = { ...editCounts };
    const confirmed = await confirmTransfer();
    if (!confirmed) return;
    const { body, label } = confirmed;
    const summary = t(body.hold ? 'holdRequest' : 'sendRequest', formatMoney(body.amount), label);
    const showResult = (transfer) => {
      for (const id of ['amount', 'memo', 'reference']) {
        if (editCounts[id] === countsAtSubmit[id]) $(id).value = '';
      }
      // Choose the key of the success message in texts.js.
      const result = { claimable: 'keptFor', hold: 'heldFor', transfer: 'sent' }[transfer.kind];
      $('transfer-status').textContent = t(result, formatMoney(transfer.amount), label);
    };
    await post('transfers', body, summary, showResult, submittedAt);
  },
);

$('transfer').oninput = ({ target }) => {
  editCounts[target.id] = (editCounts[target.id] ?? 0) + 1;
  $('transfer-status').textContent = '';
};
// Expand the options if one of their fields is invalid, because the browser can report the error
// only on a visible field.
$('options').addEventListener('invalid', () => ($('options').open = true), true);

$('to').oninput = () => {
  $('receiver').textContent = '';
};
$('to').onchange = async () => {
  const to = typedReceiver();
  const text = await describeReceiver(to);
  if (typedReceiver() === to) $('receiver').textContent = text;
};

$('from').oninput = renderAccounts;
$('from').onchange = () => {
  $('currency').value = accounts.get($('from').value)?.currency ?? $('currency').value;
};

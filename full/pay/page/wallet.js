// Shows the balance, and adds play money or opens the user's wallet.
'use strict';

const defaultCurrency = 'KRW';
const playMoney = { amount: '50000', currency: defaultCurrency };
let playMoneyEnabled = false;

async function loadPlayMoney() {
  playMoneyEnabled = (await request('GET', 'play-money')).enabled;
  $('play-money').textContent = t('addPlayMoney', formatMoney(playMoney));
}

function renderWallet() {
  if (!loaded) return;
  const account = accounts.get($('from').value.trim());
  const isOwnWallet = !account || walletOwner(account.id) === me;
  const available = account?.available ?? { amount: '0', currency: defaultCurrency };
  $('balance').textContent = formatMoney(available);
  $('balance-label').textContent = isOwnWallet
    ? t('available')
    : t('spend', accountName(account.id));
  $('balance-held').textContent = account ? heldText(account) : '';
  $('play-money').hidden = !playMoneyEnabled;
  $('play-money-hint').hidden = !playMoneyEnabled;
  const hasWallet = [...accounts.keys()].some((id) => walletOwner(id) === me);
  // Adding play money also opens the wallet, so only one of the two buttons is needed.
  $('open-wallet').hidden = hasWallet || playMoneyEnabled;
}

// showWallet fetches the user's wallet and selects it as the paying account. It reports no error,
// because the user would then repeat a write that has succeeded.
async function showWallet() {
  const id = `acct_${me}:${defaultCurrency}`;
  const wallet = await request('GET', 'accounts/' + encodeURIComponent(id)).catch(() => null);
  refreshAccounts([id]);
  if (!wallet) return;
  await storeAccounts([wallet]);
  if ($('from').value !== id) chooseAccount(accounts.get(id));
}

function openWallet(currency, onOpened) {
  const summary = t('openRequest', displayName(me), currency);
  return post('accounts', { user: me, currency }, summary, onOpened);
}

$('play-money').onclick = writeAction(
  { button: $('play-money'), errorNode: $('wallet-error') },
  () => post('play-money', { amount: playMoney }, $('play-money').textContent, showWallet),
);

$('open-wallet').onclick = writeAction(
  { button: $('open-wallet'), errorNode: $('wallet-error') },
  () => openWallet(defaultCurrency, showWallet),
);

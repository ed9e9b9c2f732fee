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

// showWallet fetches the user's wallet and selects it as the paying account.
async function showWallet() {
  const id = `acct_${me}:${defaultCurrency}`;
  await storeAccounts([await request('GET', 'accounts/' + encodeURIComponent(id))]);
  if ($('from').value !== id) chooseAccount(accounts.get(id));
  refreshAccounts([id]);
}

$('play-money').onclick = writeAction(
  { button: $('play-money'), errorNode: $('wallet-error') },
  async (key) => {
    await post('play-money', { amount: playMoney }, key);
    await showWallet();
  },
);

$('open-wallet').onclick = writeAction(
  { button: $('open-wallet'), errorNode: $('wallet-error') },
  async (key) => {
    await post('accounts', { user: me, currency: defaultCurrency }, key);
    await showWallet();
  },
);

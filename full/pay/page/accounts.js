// Loads and lists the accounts that the user may see, and opens new ones.
'use strict';

const maxAccounts = 500;
const maxSingleFetches = 20; // if more accounts are stale, reload the entire list

const accounts = new Map(); // by ID
let loaded = false;
let staleAccounts = new Set();

async function loadAccounts() {
  // A request with an empty owner returns every visible account. An operator might see more than
  // maxAccounts accounts, so load the operator's own accounts first.
  for (const owner of seesAll ? [me, ''] : ['']) {
    let cursor = '';
    do {
      const page = await request('GET', withQuery('accounts', { limit: 500, owner, cursor }));
      await storeAccounts(page.items);
      cursor = page.next;
    } while (cursor && accounts.size < maxAccounts);
  }
  loaded = true;
  renderAccounts();
  loadPending();
  loadStatement();
}

// storeAccounts adds accounts to the accounts map, but never replaces a newer version. Once the map
// is full, it adds only the user's own accounts.
async function storeAccounts(list) {
  await loadPeople(list.map((account) => account.owner));
  for (const account of list) {
    const known = accounts.get(account.id);
    const wanted = known
      ? known.version <= account.version
      : account.owner === me || accounts.size < maxAccounts;
    if (wanted && !isSystemAccount(account.id)) accounts.set(account.id, account);
  }
}

// refreshAccounts marks accounts as stale. They are refetched after a short delay, so that changes
// that arrive together are handled together.
function refreshAccounts(ids) {
  const wasEmpty = staleAccounts.size === 0;
  for (const id of ids) {
    if (!isSystemAccount(id)) staleAccounts.add(id);
  }
  if (wasEmpty && staleAccounts.size > 0) setTimeout(fetchStaleAccounts, 60);
}

async function fetchStaleAccounts() {
  const ids = [...staleAccounts];
  staleAccounts = new Set();
  const fetchIfVisible = (id) =>
    request('GET', 'accounts/' + encodeURIComponent(id)).catch((error) => {
      if (![403, 404].includes(error.status)) throw error;
    });
  try {
    if (ids.length > maxSingleFetches) return await loadAccounts();
    const fetched = await Promise.all(ids.map(fetchIfVisible));
    await storeAccounts(fetched.filter(Boolean));
    renderAccounts();
    if (ids.includes($('past-account').value)) loadStatement();
  } catch {
    setTimeout(() => refreshAccounts(ids), reconnectDelayMs);
  }
}

// canSpend reports whether an account holds the user's own money.
const canSpend = (account) =>
  account?.owner === me && account.kind === 'liability' && !account.closed;

// chooseAccount selects the paying account, and shows its balance and statement.
function chooseAccount(account) {
  $('from').value = account.id;
  $('currency').value = account.currency;
  $('transfer').dispatchEvent(new Event('input')); // clears the form's error and status
  renderAccounts();
  $('past-account').value = account.id;
  loadStatement();
}

let choseDefault = false;

function renderAccounts() {
  // The user's wallets come first, then their other accounts, then other users' accounts.
  const rank = (account) => (account.owner === me) + (walletOwner(account.id) === me);
  const list = [...accounts.values()].sort((a, b) => rank(b) - rank(a) || a.id.localeCompare(b.id));
  const own = list.find(canSpend);
  if (own && !choseDefault && !$('from').value) {
    choseDefault = true;
    return chooseAccount(own);
  }

  // Replacing the list loses the keyboard focus, so restore it afterward.
  const focused = document.activeElement?.closest('#accounts button')?.dataset.id;
  $('accounts').replaceChildren(...list.map(accountNode));
  [...$('accounts').querySelectorAll('button')].find((b) => b.dataset.id === focused)?.focus();
  $('account-ids').replaceChildren(...list.map(({ id }) => make('option', { value: id })));
  $('no-accounts').hidden = !loaded || list.length > 0;
  $('accounts-hint').textContent = accountsHint(list);

  const label = ({ id, currency }) => (walletOwner(id) ? `${accountName(id)} · ${currency}` : id);
  setOptions(
    $('past-account'),
    list.map((account) => [account.id, label(account)]),
  );
  $('past-account-part').hidden = list.length < 2;
  $('past-part').hidden = list.length === 0;
  $('no-past').hidden = !loaded || list.length > 0;
  renderWallet();
}

function accountsHint(list) {
  if (list.length >= maxAccounts) return t('firstOnes', maxAccounts);
  return list.some((account) => account.owner !== me) ? t('yoursFirst') : '';
}

function accountNode(account) {
  const facts = [
    account.kind === 'asset' && t('bankShort'),
    account.owner === me ? t('yours') : account.owner && displayName(account.owner),
    account.closed && t('closed'),
  ];
  const mayPay = movesAll || account.owner === me;
  const choose = () => {
    chooseAccount(account);
    $('to').focus();
  };
  const node = make(
    'button',
    {
      type: 'button',
      disabled: !mayPay,
      title: t(mayPay ? 'payFrom' : 'notYours'),
      ariaPressed: String($('from').value === account.id),
      'data-id': account.id,
      onclick: choose,
    },
    make('span', { className: 'account-id' }, account.id),
    make('span', { className: 'sum' }, formatMoney(account.available)),
    make('small', {}, facts.filter(Boolean).join(' · ')),
    make('small', {}, heldText(account)),
  );
  return make('li', {}, node);
}

const heldText = ({ held }) => (held.amount === '0' ? '' : t('held', formatMoney(held)));

$('open').onsubmit = writeAction(
  { form: $('open'), button: $('open-submit'), errorNode: $('open-error') },
  async () => {
    const body = { currency: $('open-currency').value, kind: $('open-kind').value };
    const id = $('open-id').value.trim();
    if (id) {
      body.id = id;
    } else if (body.kind === 'liability') {
      body.user = me;
    }
    const readFields = () => String([...$('open').elements].map((field) => field.value));
    const submitted = readFields();
    const summary = t('openRequest', id || displayName(me), body.currency);
    await post('accounts', body, summary, (account) => {
      if (readFields() === submitted) $('open').reset();
      refreshAccounts([account.id]);
    });
  },
);

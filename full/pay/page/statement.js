// Shows the entries of one account by month. Months start in the browser's time zone.
'use strict';

const maxMonths = 120;

// The statement that is shown. The field source is its URL path, which identifies the account and
// month. The entries are sorted newest first, and next is the cursor for older entries.
const statement = { source: '', entries: [], next: '', wantsMore: false };

// monthOptions returns the account's months, newest first. Each value is the month's start time.
function monthOptions(account) {
  const now = new Date();
  const opened = new Date(account.created_at ?? now);
  const options = [];
  for (let i = 0; i < maxMonths; i++) {
    const start = new Date(now.getFullYear(), now.getMonth() - i);
    options.push([start.toISOString(), monthFormat.format(start)]);
    if (start <= opened) break;
  }
  return options;
}

// statementPath returns the path of the selected account's entries in the selected month.
function statementPath(parameters) {
  const start = new Date($('past-month').value);
  const end = new Date(start.getFullYear(), start.getMonth() + 1);
  const path = `accounts/${encodeURIComponent($('past-account').value)}/entries`;
  return withQuery(path, { from: start.toISOString(), to: end.toISOString(), ...parameters });
}

const loadStatement = serialized($('past-status'), async () => {
  const account = accounts.get($('past-account').value);
  if (!account) return;
  setOptions($('past-month'), monthOptions(account));
  const source = statementPath();
  const isSameSource = source === statement.source;
  const cursor = isSameSource && statement.wantsMore ? statement.next : '';
  statement.wantsMore = false;
  const page = await request('GET', statementPath({ order: 'newest', limit: 100, cursor }));
  await loadNames(page.items);

  if (!isSameSource) $('past').replaceChildren();
  addPage(page, isSameSource ? statement.entries : [], Boolean(cursor));
  statement.source = source;
  const keyOf = ({ entry }) => String(entry);
  showList($('past'), statement.entries, keyOf, (entry) => entryNode(account, entry));

  const format = (amount) => formatMoney({ amount, currency: account.currency });
  const summary = $('past-month').selectedIndex === 0 ? 'endsNow' : 'ends';
  $('past-ends').textContent = t(summary, format(page.range.opening), format(page.range.closing));
  $('past-status').textContent = statement.entries.length > 0 ? '' : t('noLines');
  $('past-more').hidden = !statement.next;
});

// addPage merges a page of entries with those that are already shown. If there is a gap between the
// page and the shown entries, it discards the shown entries and keeps only the page.
function addPage({ items, next = '' }, shown, isOlderPage) {
  const isAdjacent = isOlderPage || items.at(-1)?.entry <= shown[0]?.entry + 1;
  const all = isAdjacent ? [...shown, ...items] : items;
  const byNumber = new Map(all.map((entry) => [entry.entry, entry]));
  statement.entries = [...byNumber.values()].sort((a, b) => b.entry - a.entry);
  if (isOlderPage || !isAdjacent) statement.next = next;
}

// entryLabels maps each kind of entry, except a plain transfer, to the key of its label in texts.js.
const entryLabels = {
  capture: 'transfer.captured',
  void: 'transfer.voided',
  refund: 'transfer.refunded',
  claimable: 'transfer.posted',
  claim: 'transfer.claimed',
  return: 'transfer.returned',
  expire: 'transfer.expired',
  failed: 'transfer.failed',
};

function entryNode(account, entry) {
  const { currency } = account;
  const { counterparties = [], recipient, transfer_kind: kind = entry.kind } = entry;
  // Receiving money increases a wallet's balance, but decreases an asset account's balance.
  const received = entry.amount.startsWith('-') === (account.kind === 'asset');
  const isTopUp = playMoneyEnabled && received && counterparties.some(isPlayMoney);
  const names = accountNames(counterparties) || (recipient && displayName(recipient));
  const summary = isTopUp
    ? [make('b', {}, t('playMoney'))]
    : [
        make('b', {}, t(entryLabels[kind] ?? 'transfer.posted')),
        ...phrase(received ? 'paidBy' : 'paidTo', names),
      ];
  const isRefundable = received && !isTopUp && ['transfer', 'capture', 'claim'].includes(kind);
  const amount = formatMoney({ amount: entry.amount, currency }, 'exceptZero');
  return make(
    'li',
    {},
    make('p', { className: 'what' }, summary),
    make('span', { className: received ? 'sum received' : 'sum' }, amount),
    timeNode(entry.time, dateFormat),
    make('small', {}, t('balance', formatMoney({ amount: entry.balance, currency }))),
    memoNode(entry),
    isRefundable && (movesAll || account.owner === me) && refundNode(entry.transfer),
  );
}

$('past-account').onchange = loadStatement;
$('past-month').onchange = loadStatement;
$('past-more').onclick = () => {
  statement.wantsMore = true;
  loadStatement();
};

$('csv').onclick = async () => {
  $('past-status').textContent = '';
  const start = new Date($('past-month').value);
  const month = `${start.getFullYear()}-${String(start.getMonth() + 1).padStart(2, '0')}`;
  const download = `${$('past-account').value.replace(/[^\w.-]/g, '_')}-${month}.csv`;
  try {
    const table = await request('GET', statementPath({ format: 'spreadsheet' }));
    const href = URL.createObjectURL(table);
    make('a', { href, download }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60_000);
  } catch (error) {
    $('past-status').textContent = explain(error);
  }
};

// Helpers that the lists of the page share, including the names of accounts.
'use strict';

// walletOwner returns the user ID in the ID of a wallet, or undefined for any other account.
const walletOwner = (account) => /^acct_(.+):[A-Z]{3}$/.exec(account)?.[1];
const isSystemAccount = (account) => account.startsWith('@');
const isPlayMoney = (account) => account.startsWith('play-money:');
const accountsOf = (transfer) => (transfer.legs ?? []).map((leg) => leg.account);

// loadNames fetches the names that transfers or statement entries refer to.
function loadNames(items) {
  const parties = items.flatMap((item) => item.counterparties ?? accountsOf(item));
  return loadPeople([...parties.map(walletOwner), ...items.map((item) => item.recipient)]);
}

// accountName returns the name of a wallet's user, or the ID of any other account.
function accountName(account) {
  const user = walletOwner(account);
  return user ? displayName(user) : account;
}

const accountNames = (ids) =>
  ids
    .filter((id) => !isSystemAccount(id))
    .map(accountName)
    .join(', ');

// phrase looks up the translated text with the given key, and returns it as DOM nodes. It replaces
// the placeholder {0} with the names, in bold. It returns no nodes if there are no names.
function phrase(key, names) {
  if (!names) return [];
  const [before, after] = t(key).split('{0}');
  return [before, make('b', {}, names), after];
}

const timeNode = (time, format) => make('time', { dateTime: time }, format.format(new Date(time)));

// memoNode shows a payment's memo. It shows the reference only if there is no memo, because a
// reference is usually just an ID.
function memoNode({ memo, reference = '' }) {
  const text = memo || reference;
  return text && make('p', { className: 'memo', title: reference }, text);
}

// showList makes a list element show the given items. It reuses the node of each item whose key is
// unchanged, so that the node keeps its focus and any typed text.
function showList(list, items, keyOf, nodeOf) {
  const existing = new Map([...list.children].map((node) => [node.dataset.key, node]));
  const nodes = items.map((item) => {
    const node = existing.get(keyOf(item)) ?? nodeOf(item);
    node.dataset.key = keyOf(item);
    return node;
  });
  for (const node of existing.values()) {
    if (!nodes.includes(node)) node.remove();
  }
  nodes.forEach((node, i) => {
    if (list.children[i] !== node) list.insertBefore(node, list.children[i] ?? null);
  });
}

// setOptions sets the [value, text] pairs of a select element, and keeps its selection.
function setOptions(select, options) {
  const current = [...select.options].map((option) => [option.value, option.textContent]);
  if (JSON.stringify(options) === JSON.stringify(current)) return;
  const selected = select.value;
  select.replaceChildren(...options.map(([value, text]) => make('option', { value }, text)));
  if (options.some(([value]) => value === selected)) select.value = selected;
}

// serialized returns a function that runs load and shows any error in errorNode. Runs never overlap:
// if the function is called while load is running, load runs once more afterward.
function serialized(errorNode, load) {
  let running = false;
  let wanted = false;
  return async () => {
    wanted = true;
    if (running) return;
    running = true;
    while (wanted) {
      wanted = false;
      try {
        await load();
      } catch (error) {
        errorNode.textContent = explain(error);
      }
    }
    running = false;
  };
}

// This file shows the user's balance and sales, and buys listings.

import { isDemo, onCode, request, user } from './api.js';
import { chatAbout } from './chat.js';
import { walletOf, won } from './money.js';
import {
  announceChange, button, dateAndTime, inTurns, isolated, row, showRows, showStatus, showWaiting,
  ui,
} from './ui.js';

const maxSales = 200; // as in shop.go
let balance;
let knownSales; // their listings' IDs

const getWallet = () => request('GET', `/pay/accounts/${walletOf(user)}`);
const openWallet = () => request('POST', '/shop/wallet').then(getWallet);

// The shop logs each POST, so this avoids a needless one. In the demo, that request also pays the
// play money, which an existing wallet may not have received yet.
export const updateBalance = inTurns(ui.balanceNote, async () => {
  if (isDemo && !balance) await openWallet();
  const { posted } = await getWallet().catch(onCode('account-unknown', openWallet));
  if (balance && balance !== posted.amount) updateSales();
  balance = posted.amount;
  ui.balance.textContent = `${user} · ${won(balance)}`;
});

export const updateSales = inTurns(ui.salesNote, async () => {
  const { items } = await request('GET', '/shop/sales');
  ui.salesLimit.hidden = items.length < maxSales;
  showRows(ui.sales, items, createRow);
  const isNews = ({ listing, seller }) => seller === user && !knownSales.has(listing);
  if (knownSales) announce(items.filter(isNews));
  knownSales = new Set(items.map(({ listing }) => listing));
});

function createRow({ listing, title = 'Item', price, seller, buyer, time }) {
  const payment = seller === user ? `${buyer} paid you` : `You paid ${seller}`;
  const details = [time ? `${dateAndTime(time)} · ` : '', isolated(title)];
  return row(`${payment} ${won(price)}`, details, button('Chat', () => chatAbout(listing)));
}

function announce([newest, ...others]) {
  if (!newest) return;
  const title = isolated(newest.title ?? 'an item');
  const more = others.length > 0 ? ` You have also sold ${others.length} more.` : '';
  showStatus(`${newest.buyer} paid you ${won(newest.price)} for `, title, `.${more}`);
  announceChange();
}

// The question has the description, because an update may have replaced the row that the user read.
export async function buy({ id, price, title, body = '', version }) {
  if (!confirm(`Pay ${won(price)} for this item?\n\n${title}\n${body}`)) return;
  const waiting = `Your payment of ${won(price)} is pending… You will pay only once.`;
  await showWaiting(waiting, request('POST', '/shop/purchases', { listing: id, price, version }));
  showStatus('You have bought ', isolated(title), '.');
  updateBalance();
}

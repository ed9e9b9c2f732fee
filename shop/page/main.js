// This file starts the page. Start reading here, and continue with api.js.

import './account.js';
import { updateBackupNote } from './admin.js';
import { followStream, hasLeft, pause, signal, user } from './api.js';
import { updateChat, updateTopics } from './chat.js';
import { updateListings } from './listings.js';
import { updateSellForm } from './sell.js';
import { showStatus, ui } from './ui.js';
import { updateBalance, updateSales } from './wallet.js';

// Each part has its own loop, so a service that hangs delays only its own part.
async function keepCurrent(update, seconds) {
  const updateIfVisible = () => document.hidden || update();
  document.addEventListener('visibilitychange', updateIfVisible, { signal });
  while (!hasLeft()) {
    await updateIfVisible();
    await pause(seconds);
  }
}

function showMarket() {
  ui.balance.textContent = user;
  ui.changePassword.login.defaultValue = user; // for password managers
  ui.account.hidden = false;
  ui.app.hidden = false;
  keepCurrent(updateBalance, 5);
  keepCurrent(updateSales, 15);
  keepCurrent(updateListings, 15);
  keepCurrent(updateSellForm, 15);
  keepCurrent(updateBackupNote, 60);
  keepCurrent(updateTopics, 60); // This costs the shop one call for each conversation.
  keepCurrent(() => ui.chat.hidden || updateTopics(), 15);
  keepCurrent(updateChat, 15); // in case an update fails, or the stream is dead
  followStream(updateChat);
}

if (!navigator.locks || !AbortSignal.timeout) {
  showStatus('Open this page with https, in a current browser, and without Lockdown Mode.');
} else if (user) {
  showMarket();
} else {
  ui.entrance.hidden = false;
}

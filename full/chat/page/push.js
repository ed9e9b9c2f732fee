// Turns Web Push on and off. worker.js shows the notifications.
'use strict';

// Browsers offer these three APIs only on HTTPS and on localhost.
const canPush = 'serviceWorker' in navigator && 'PushManager' in window && 'Notification' in window;

const pushDeclinedKey = () => 'push declined ' + me; // in localStorage

// renderPushOffer offers notifications to a user who has a room, until they accept or decline.
function renderPushOffer() {
  const isPossible = canPush && Notification.permission !== 'denied';
  const hasDecided = chat.pushId || localStorage.getItem(pushDeclinedKey());
  $('push-offer').hidden = !isPossible || Boolean(hasDecided) || rooms.size === 0;
}

function declinePush() {
  localStorage.setItem(pushDeclinedKey(), 'yes');
  render();
}

async function enablePush() {
  // Request the permission before anything else, because some browsers show the prompt only
  // directly after a click.
  const permission = await Notification.requestPermission();
  if (permission !== 'granted') {
    throw new Error(
      t('Notifications are blocked. Allow them for this site in your browser settings.'),
    );
  }
  try {
    await chat.enablePush();
  } catch (error) {
    if (!(error instanceof DOMException)) throw error;
    throw new Error(t('Notifications are not available in this browser.'));
  }
}

async function disablePush() {
  await chat.disablePush();
  declinePush();
}

$('push-accept').onclick = async () => {
  $('push-accept').disabled = true;
  await enablePush().catch(showError);
  $('push-accept').disabled = false;
  render();
};
$('push-decline').onclick = declinePush;

// The worker sends this message when the user selects a notification.
navigator.serviceWorker?.addEventListener('message', ({ data }) => goToRoom(data.room));

'use strict';

const canPush = 'serviceWorker' in navigator && 'PushManager' in window; // browsers have neither on a page that came by http from another machine

async function subscribe() {
  // First of all, as some browsers ask their user only right after he has pressed something.
  if ((await Notification.requestPermission()) !== 'granted')
    throw new Error(
      'Notifications are blocked. Allow them for this site in your browser settings.',
    );
  await chat.enablePush();
}

$('push').onchange = async () => {
  $('push').disabled = true;
  await trying($('settings'), $('push').checked ? subscribe : () => chat.disablePush());
  $('push').disabled = false;
  $('push').checked = Boolean(chat.pushId);
  $('push').focus();
};
if (canPush) navigator.serviceWorker.addEventListener('message', ({ data }) => go(data.room)); // its notification was pressed

// The dialog with the user's settings: notifications and blocked users.
'use strict';

function renderSettings() {
  $('none-blocked').hidden = blocked.size > 0;
  updateChildren($('blocked'), [...blocked].sort().map(blockedItem));
}

function blockedItem(user) {
  const view = { name: nameOf(user), login: personOf(user).login };
  const unblock = {
    ariaLabel: t('Unblock {0}', view.name),
    onclick: () => runInDialog($('settings'), () => setBlocked(user, false)),
  };
  return {
    key: user,
    view,
    build: () => makePersonRow(view, make('button', unblock, t('Unblock'))),
  };
}

async function blockByUsername() {
  const typed = $('block-name').value;
  const user = await findUser(typed);
  await setBlocked(user, true);
  if ($('block-name').value === typed) $('block-name').value = '';
}

$('settings-button').onclick = () => {
  setDialogError($('settings'));
  $('push').disabled = !canPush;
  $('push').checked = canPush && Boolean(chat.pushId);
  $('push-hint').hidden = canPush;
  renderSettings();
  loadBlocked();
  $('settings').showModal();
};

$('push').onchange = async () => {
  $('push').disabled = true;
  await runInDialog($('settings'), $('push').checked ? enablePush : disablePush);
  $('push').disabled = false;
  $('push').checked = Boolean(chat.pushId);
  $('push').focus();
};

$('block-user').onsubmit = (event) => {
  event.preventDefault();
  runInDialog($('settings'), blockByUsername);
};

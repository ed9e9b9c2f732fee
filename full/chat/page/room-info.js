// The dialog with the open room's members and options, such as muting, blocking and reporting.
'use strict';

const runInRoomInfo = (action) => runInDialog($('room-info'), action);

function renderRoomInfo() {
  const room = currentRoom();
  if (!room) return $('room-info').close();
  const canManage = room.kind === 'group' || (room.kind === 'channel' && room.owner === me);
  setText($('room-info-title'), titleOf(room));
  $('rename').hidden = !canManage;
  $('add-member').hidden = !canManage;
  $('link-hint').hidden = room.kind !== 'channel';
  setText($('link'), new URL('#room=' + room.id, location).href);
  const settings = Object.assign({}, room.settings, ...unsavedSettingsOf(room));
  $('muted').checked = settings.muted;
  $('archive').checked = settings.archived;
  setText($('members-title'), formatMemberCount(room.members.length));
  const members = room.members.map((user) => memberItem(room, user));
  updateChildren($('members'), members);
  renderSafetyOptions(room);
}

function renderSafetyOptions(room) {
  const partner = partnerOf(room);
  $('safety').hidden = !partner || partner === me;
  if ($('safety').hidden) return;
  setText($('block'), t(blocked.has(partner) ? 'Unblock {0}' : 'Block {0}', nameOf(partner)));
  const latest = room.messages.findLast((message) => message.from === partner && !message.deleted);
  setLink($('report-message'), latest && messageReportLink(latest));
  setLink($('report-person'), reportLink('person:' + partner));
}

function memberItem(room, user) {
  const hasOwner = room.kind !== 'direct';
  const view = {
    name: nameOf(user),
    login: personOf(user).login,
    note: joinParts(user === me && t('you'), hasOwner && user === room.owner && t('owner')),
    online: user === me || chat.online.has(user),
    canRemove: hasOwner && room.owner === me && user !== me,
  };
  const remove = () => runInRoomInfo(() => changeRoom('DELETE', ['members', user]));
  const build = () => makePersonRow(view, view.canRemove && makeConfirmButton(t('Remove'), remove));
  return { key: user, view, build };
}

// changeRoom sends a request to a path under a room, and fetches the room again.
async function changeRoom(method, segments, body, id = currentRoomId) {
  const key = method === 'POST' ? newKey() : undefined;
  const exact = method === 'DELETE' || undefined; // the member to remove is a stored ID
  await request(method, withQuery(pathOf('rooms', id, ...segments), { exact }), body, key);
  await refreshRoom(id);
}

const unsavedSettings = []; // { id, changes, saved } for each running changeSettings, oldest first

const unsavedSettingsOf = (room) =>
  unsavedSettings.filter(({ id }) => id === room.id).map(({ changes }) => changes);

// changeSettings changes the user's settings of the open room. The stream reports the result. Each
// change waits for the previous one, because a request replaces all of a room's settings.
async function changeSettings(changes) {
  const id = currentRoomId;
  const previous = unsavedSettings.at(-1)?.saved;
  const saved = Promise.allSettled([previous]).then(() => saveSettings(id, changes));
  unsavedSettings.push({ id, changes, saved });
  try {
    await saved;
  } finally {
    unsavedSettings.shift();
  }
}

// saveSettings applies changes to the server's settings. The page's copy would undo any earlier
// change that the stream has not reported yet.
async function saveSettings(id, changes) {
  const { settings } = await request('GET', pathOf('rooms', id));
  await request('PUT', pathOf('rooms', id, 'settings'), { ...settings, hidden: false, ...changes });
}

async function addMember() {
  const id = currentRoomId; // the user can open another room during the lookup
  const typed = $('add-name').value;
  const user = await findUser(typed);
  await changeRoom('POST', ['members'], { user }, id);
  if ($('add-name').value === typed) $('add-name').value = '';
}

async function hideRoom() {
  await changeSettings({ hidden: true });
  goToRoom('');
}

async function leaveRoom() {
  await changeRoom('DELETE', ['members', me]);
  goToRoom('');
}

$('info').onclick = () => {
  setDialogError($('room-info'));
  $('rename-name').value = currentRoom().name ?? '';
  $('add-name').value = '';
  renderRoomInfo();
  loadBlocked();
  $('room-info').showModal();
};
$('rename').onsubmit = (event) => {
  event.preventDefault();
  runInRoomInfo(() => changeRoom('PATCH', [], { name: $('rename-name').value.trim() }));
};
$('add-member').onsubmit = (event) => {
  event.preventDefault();
  runInRoomInfo(addMember);
};
$('block').onclick = () => {
  const partner = partnerOf(currentRoom());
  runInRoomInfo(() => setBlocked(partner, !blocked.has(partner)));
};
$('muted').onchange = () => runInRoomInfo(() => changeSettings({ muted: $('muted').checked }));
$('archive').onchange = () =>
  runInRoomInfo(() => changeSettings({ archived: $('archive').checked }));
$('hide').onclick = () => runInRoomInfo(hideRoom);

const leaveButton = makeConfirmButton(t('Leave this room'), () => runInRoomInfo(leaveRoom));
leaveButton.id = 'leave';
$('hide').after(leaveButton);

// The dialog that creates a room.
'use strict';

const newRoomForm = $('new-room').querySelector('form');
let newRoomKey = ''; // the idempotency key, which changes with the form's content

function updateNewRoomForm() {
  const isDirect = newRoomForm.elements.kind.value === 'direct';
  newRoomKey = newKey();
  setDialogError($('new-room'));
  $('room-name-label').hidden = isDirect;
  $('room-members').required = isDirect;
  $('members-hint').textContent = isDirect
    ? t('Enter one username.')
    : t('Separate usernames with commas. You can add more people later.');
}

async function createRoom() {
  const kind = newRoomForm.elements.kind.value;
  const usernames = $('room-members').value.match(/[^\s,]+/g) ?? [];
  if (kind === 'direct' && usernames.length !== 1) throw new Error(t('Enter one username.'));
  const name = (kind !== 'direct' && $('room-name').value.trim()) || undefined;
  const key = newRoomKey;
  const members = await Promise.all(usernames.map(findUser));
  const room = await request('POST', 'rooms', { kind, name, members }, key);
  mergeRoom(room);
  // If the user has moved on, opening the room would put the rest of their typing into it.
  if (!$('new-room').open) return;
  $('new-room').close();
  goToRoom(room.id);
}

$('new-room-button').onclick = () => {
  newRoomForm.reset();
  updateNewRoomForm();
  $('new-room').showModal();
  $('room-members').focus();
};
newRoomForm.oninput = updateNewRoomForm;
newRoomForm.onsubmit = (event) => {
  event.preventDefault();
  runInDialog($('new-room'), createRoom);
};

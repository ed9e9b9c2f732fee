'use strict';

for (const dialog of document.querySelectorAll('dialog')) {
  for (const button of dialog.querySelectorAll('[data-close]'))
    button.onclick = () => dialog.close();
  dialog.onclick = (e) => {
    if (e.target === dialog) dialog.close();
  };
}

const complain = (dialog, error) => {
  dialog.querySelector('.error').textContent = error ? t(error.message) : '';
};

let createKey = '';
$('new-room-button').onclick = () => {
  $('new-room').querySelector('form').reset();
  describeKind();
  $('new-room').showModal();
  $('room-members').focus();
};

function describeKind() {
  const kind = $('new-room').querySelector(':checked').value;
  createKey = newKey(); // another request than before
  complain($('new-room'));
  $('room-name-label').hidden = kind === 'direct';
  $('room-members').required = kind === 'direct';
  $('members-hint').textContent =
    kind === 'direct'
      ? t('Enter one username.')
      : t('Separate usernames with commas. You can add more people later.');
}
$('new-room').oninput = describeKind;

$('new-room').querySelector('form').onsubmit = async (e) => {
  e.preventDefault();
  const kind = $('new-room').querySelector(':checked').value;
  const members = $('room-members')
    .value.split(/[\s,]+/)
    .filter(Boolean);
  const name = kind === 'direct' ? undefined : $('room-name').value.trim() || undefined;
  try {
    const made = await request('POST', 'rooms', { kind, name, members }, createKey);
    merge(made);
    $('new-room').close();
    location.hash = hashOf(made.id);
    render();
  } catch (error) {
    complain($('new-room'), error);
  }
};

$('info').onclick = () => {
  complain($('room-info'));
  $('rename-name').value = room().name ?? '';
  $('add-name').value = '';
  renderInfo();
  loadBlocked();
  $('room-info').showModal();
};

function renderInfo() {
  const r = room();
  if (!r) return $('room-info').close();
  const owner = r.owner === me,
    partner = partnerIn(r);
  $('room-info-title').textContent = titleOf(r);
  $('rename').hidden = r.kind === 'direct' || (r.kind === 'channel' && !owner);
  $('add-member').hidden = $('rename').hidden;
  $('link-hint').hidden = r.kind !== 'channel';
  $('link').textContent = new URL('#room=' + r.id, location);
  $('muted').checked = r.settings.muted;
  $('archive').checked = r.settings.archived;
  $('block').hidden = partner === undefined || partner === me;
  $('block').textContent = t(blocked.has(partner) ? 'Unblock {0}' : 'Block {0}', partner);
  $('members-title').textContent = membersOf(r);
  arrange(
    $('members'),
    r.members.map((name) => {
      const here = name === me || chat.online.has(name);
      return {
        key: name,
        state: `${here} ${owner}`,
        build: () =>
          make(
            'li',
            {},
            avatar(name, { small: true, here }),
            make(
              'span',
              { textContent: name },
              make('small', {
                textContent: [
                  name === me && t('you'),
                  name === r.owner && r.kind !== 'direct' && t('owner'),
                ]
                  .filter(Boolean)
                  .join(', '),
              }),
            ),
            owner &&
              name !== me &&
              r.kind !== 'direct' &&
              sureButton(t('Remove'), () => inRoom('DELETE', ['members', name])),
          ),
      };
    }),
  );
}

// inRoom does something to the open room and fetches it again.
async function inRoom(method, path, body) {
  const id = current;
  try {
    await request(
      method,
      pathOf('rooms', id, ...path),
      body,
      method === 'POST' ? newKey() : undefined,
    );
    complain($('room-info'));
    await refresh(id);
    return true;
  } catch (error) {
    complain($('room-info'), error);
  }
}

$('rename').onsubmit = (e) => {
  e.preventDefault();
  inRoom('PATCH', [], { name: $('rename-name').value.trim() });
};
$('add-member').onsubmit = async (e) => {
  e.preventDefault();
  if (await inRoom('POST', ['members'], { user: $('add-name').value.trim() }))
    $('add-name').value = '';
};
const leaveButton = sureButton(t('Leave this room'), async () => {
  if (!(await inRoom('DELETE', ['members', me]))) return;
  $('room-info').close();
  location.hash = hashOf('');
});
leaveButton.id = 'leave';
$('block').after(leaveButton);
// trying does something in a dialog, which shows why it cannot be done.
async function trying(dialog, action) {
  try {
    await action();
    complain(dialog);
  } catch (error) {
    complain(dialog, error);
  }
  render();
}

$('block').onclick = () =>
  trying($('room-info'), () => block(partnerIn(room()), !blocked.has(partnerIn(room()))));
$('muted').onchange = () =>
  trying($('room-info'), () => configure(room(), { muted: $('muted').checked }));
$('archive').onchange = () =>
  trying($('room-info'), () => configure(room(), { archived: $('archive').checked }));
$('hide').onclick = () =>
  trying($('room-info'), async () => {
    await configure(room(), { hidden: true });
    $('room-info').close();
    go('');
  });

$('request').append(
  make('button', {
    id: 'accept',
    className: 'main-button',
    textContent: t('Accept'),
    onclick: () => {
      const r = room();
      request('POST', pathOf('rooms', r.id, 'accept')).then(() => {
        touch(r.id);
        r.request = false;
        render();
        markRead();
      }, showError);
      $('text').focus();
    },
  }),
  sureButton(t('Block'), () => block(strangerIn(room()), true).catch(showError)),
);

$('settings-button').onclick = () => {
  complain($('settings'));
  $('push').disabled = !canPush;
  $('push').checked = canPush && Boolean(chat.pushId);
  $('push-hint').textContent = canPush ? '' : t('Notifications are not available in this browser.');
  renderSettings();
  loadBlocked();
  $('settings').showModal();
};

function renderSettings() {
  $('none-blocked').hidden = blocked.size > 0;
  arrange(
    $('blocked'),
    [...blocked].sort().map((name) => ({
      key: name,
      state: '',
      build: () =>
        make(
          'li',
          {},
          avatar(name, { small: true }),
          make('span', { textContent: name }),
          make('button', {
            className: 'line-button',
            textContent: t('Unblock'),
            ariaLabel: t('Unblock {0}', name),
            onclick: () => trying($('settings'), () => block(name, false)),
          }),
        ),
    })),
  );
}

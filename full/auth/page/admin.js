// The sections of the account page for administrators.
'use strict';

const wordsOf = (id) => $(id).value.split(/\s+/).filter(Boolean);

function showAdminSections() {
  for (const section of document.querySelectorAll('[data-admin]')) section.hidden = false;
  runAction('clients', null, loadClients);
  runAction('users', null, loadUsers);
  runAction('invite', null, loadInvitations);
  runAction('system', null, loadMigration);
  runAction('events', null, loadEvents);
}

// ---- OAuth clients ----

function renderClient(app) {
  const name = app.client_name || app.client_id;
  const remove = itemButton(t('Remove'), name, 'clients', async () => {
    await api('DELETE', 'clients/' + encodeURIComponent(app.client_id));
    await Promise.all([loadClients(), loadSessions()]);
  });
  const details = [app.client_id, app.first_party && t('first-party'), app.redirect_uris.join(' ')];
  return listItem(name, details, remove);
}

async function loadClients() {
  const { items } = await api('GET', 'clients');
  $('clients').replaceChildren(...items.map(renderClient));
}

onSubmit('client', 'clients', async () => {
  const client = await api('PUT', 'clients/' + encodeURIComponent($('client-id').value), {
    client_name: $('client-name').value,
    redirect_uris: wordsOf('client-redirects'),
    post_logout_redirect_uris: wordsOf('client-logout-redirects'),
    backchannel_logout_uri: $('client-backchannel').value || undefined,
    first_party: $('client-first-party').checked,
    token_endpoint_auth_method: $('client-public').checked ? 'none' : undefined,
  });
  $('client-secret').textContent = client.client_secret ?? '';
  $('client-created').hidden = !client.client_secret;
  $('client').reset();
  await loadClients();
  return t('Users can now log in to {0}.', client.client_name || client.client_id);
});

// ---- Users ----

let selected = null; // the user whose details are open
const userPath = (id) => 'users/' + encodeURIComponent(id);

async function selectUser(id) {
  const identitiesPath = userPath(id) + '/identities';
  const { items } = await api('GET', identitiesPath);
  selected = await api('GET', userPath(id));
  const rows = items.map((identity) => {
    const remove = itemButton(t('Remove'), identityName(identity), 'users', async () => {
      await api('DELETE', identitiesPath + '/' + identity.id);
      await selectUser(id);
    });
    return identityItem(identity, selected, remove);
  });
  $('found-methods').replaceChildren(...rows);
  const { name, preferred_username: login, email, logged_in_at: lastLogin } = selected;
  $('found-name').textContent = joinDetails(name, login, email);
  $('found-state').textContent = joinDetails(
    selected.disabled && t('disabled'),
    unverifiedEmail(selected) && `${unverifiedEmail(selected)}: ${t('unverified')}`,
    selected.second_factor && t('two-factor authentication'),
    lastLogin ? t('last login {0}', formatDate(lastLogin)) : t('never logged in'),
  );
  $('groups-text').value = selected.groups.join(' ');
  $('disable').textContent = t(selected.disabled ? 'Enable' : 'Disable and log out');
  $('reset').reset();
  showField('remove-factor', selected.second_factor);
  showField('admin-code', false);
  $('reset-created').hidden = true;
  $('found').hidden = false;
}

function renderUser(user) {
  const login = user.preferred_username;
  const details = [
    user.name && login,
    user.email,
    user.phone_number,
    t('since {0}', formatDate(user.created_at)),
    user.disabled && t('disabled'),
  ];
  const open = itemButton(t('Open'), login, 'users', () => selectUser(user.sub));
  return listItem(user.name || login, details, open);
}

// loadUsers shows the first page of matching users, or appends the page at a cursor. It returns
// the page.
async function loadUsers(cursor) {
  const query = $('find-id').value.trim();
  const page = await api('GET', withQuery('users', { limit: 5, query, cursor }));
  if (!cursor) $('users').replaceChildren();
  $('users').append(...page.items.map(renderUser));
  $('more-users').hidden = !page.next;
  onClick('more-users', 'users', () => loadUsers(page.next));
  return page;
}

onSubmit('find', 'users', async () => {
  $('found').hidden = true;
  const { items, next } = await loadUsers();
  if (next) return;
  if (items.length === 0) throw new Error(t('No users found.'));
  if (items.length === 1) await selectUser(items[0].sub);
});

onSubmit('groups', 'users', async () => {
  await api('PUT', userPath(selected.sub) + '/groups', { groups: wordsOf('groups-text') });
  await selectUser(selected.sub);
  return t('groupsSaved');
});

onClick('disable', 'users', async () => {
  await api(selected.disabled ? 'DELETE' : 'PUT', userPath(selected.sub) + '/disabled');
  await selectUser(selected.sub);
  return t(selected.disabled ? 'Disabled.' : 'The user can log in again.');
});

onClick('delete-user', 'users', async () => {
  const confirmed = await confirmDelete(
    t('Delete the account of {0}?', selected.name || selected.preferred_username),
    t('deleteUserWarning'),
  );
  if (!confirmed) return;
  await api('DELETE', userPath(selected.sub));
  $('found').hidden = true;
  await loadUsers();
  return t('Deleted.');
});

onSubmit('reset', 'users', async () => {
  let reset;
  try {
    reset = await api('POST', userPath(selected.sub) + '/reset-code', {
      remove_second_factor: $('remove-factor').checked,
      code: $('admin-code').value.trim(),
    });
  } catch (error) {
    if (error.code !== 'second-factor-needed') throw error;
    showField('admin-code', true);
    return $('admin-code').focus();
  }
  showField('admin-code', false);
  $('reset').reset();
  $('reset-code').textContent = reset.code;
  $('reset-hint').textContent = t(
    'resetCodeHint',
    reset.preferred_username,
    formatDate(reset.expires_at),
  );
  $('reset-created').hidden = false;
});

// ---- Invitations ----

function renderInvitation({ id, by, expires_at: expiry, groups }) {
  const revoke = actionButton(t('Revoke invitation'), 'invite', async () => {
    await api('DELETE', 'invitations/' + id);
    await loadInvitations();
  });
  return listItem(
    t('Created by {0}', by),
    [t('expires {0}', formatDate(expiry)), ...groups],
    revoke,
  );
}

async function loadInvitations() {
  const { items } = await api('GET', 'invitations');
  $('invitations').replaceChildren(...items.map(renderInvitation));
}

onSubmit('invite', 'invite', async () => {
  const days = Number($('invite-days').value);
  const { url } = await api('POST', 'invitations', { groups: wordsOf('invite-groups'), days });
  $('invited-url').textContent = url;
  $('invited').hidden = false;
  await loadInvitations();
});

// ---- Signing keys and migration ----

onClick('rotate', 'system', async () => {
  const { kid } = await api('POST', 'keys/rotate');
  return t('keyRotated', kid.slice(0, 8));
});

async function loadMigration() {
  const { stages, tokens, shadow } = await api('GET', 'migrate');
  const rows = Object.entries(stages).map(([route, stage]) =>
    listItem(route, [], make('b', {}, stage)),
  );
  $('stages').replaceChildren(...rows);
  $('shadow').textContent =
    tokens || rows.length > 0
      ? t(
          'migrationCounts',
          tokens,
          shadow.same,
          shadow.only_legacy,
          shadow.only_new,
          shadow.other_user,
        )
      : t('No migration is in progress.');
}

onSubmit('stage', 'system', async () => {
  const route = encodeURIComponent($('stage-route').value);
  await api('PUT', 'migrate/routes/' + route, { stage: $('stage-name').value });
  await loadMigration();
  return t('stageSaved');
});

// ---- Audit log ----

function renderEvent({ kind, user, by, detail, address, at }) {
  const title = [make('b', {}, kind), user && ' ' + user, by && by !== user && t(' by {0}', by)];
  return listItem(title, [detail, address], make('time', { dateTime: at }, formatDate(at)));
}

// loadEvents shows the newest events, or appends the page at a cursor.
async function loadEvents(cursor) {
  const { items, next } = await api('GET', withQuery('events', { limit: 50, cursor }));
  if (!cursor) $('events').replaceChildren();
  $('events').append(...items.map(renderEvent));
  $('older-events').hidden = !next;
  onClick('older-events', 'events', () => loadEvents(next));
}

onClick('refresh-events', 'events', loadEvents);

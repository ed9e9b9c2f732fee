// The profile: the user's name, username and e-mail address, and what other people see of them.
'use strict';

let userID = '';
let savedProfile = {}; // the values that the form was filled with

// loadProfile fills in every part of the page that depends on GET userinfo.
async function loadProfile() {
  const info = await api('GET', 'userinfo');
  const login = isGeneratedID(info.preferred_username) ? '' : info.preferred_username;
  userID = info.sub;
  savedProfile = { name: info.name ?? '', login, email: info.email ?? '' };
  for (const [field, value] of Object.entries(savedProfile)) $('profile-' + field).value = value;
  $('profile-login').required = login !== ''; // a username can be changed, but not removed
  $('me').textContent = joinDetails(info.name, login || info.email || info.phone_number);
  for (const id of ['profile-password', 'old-password', 'enroll-password', 'deletion-password']) {
    showField(id, !info.no_password);
  }
  showFactorState(info);
  showKeyScopes(info.groups);
  await loadPublicProfile();
}

// loadPublicProfile shows what other people see. Auth decides that, so the page asks it.
async function loadPublicProfile() {
  const found = await request('GET', withQuery('people', { ids: userID })).catch(() => null);
  const person = found?.items[0];
  $('public-profile').hidden = !person;
  if (!person) return;
  const name = person.login ? `${person.name} (@${person.login})` : person.name;
  $('public-profile').textContent = t(name ? 'Other people see you as {0}.' : 'noPublicName', name);
}

onSubmit('profile', 'profile', async () => {
  // Only changes are sent, because a username or an address needs a password or a recent login.
  const changes = { password: $('profile-password').value };
  for (const [field, saved] of Object.entries(savedProfile)) {
    const value = $('profile-' + field).value.trim();
    if (value !== saved) changes[field] = value;
  }
  const needsPassword = !$('profile-password').disabled;
  try {
    await api('PATCH', 'account', changes);
  } catch (error) {
    if (error.code === 'log-in-again' && needsPassword) throw new Error(t('enterPassword'));
    throw error;
  }
  $('profile-password').value = '';
  await loadProfile();
  return t('Saved.');
});

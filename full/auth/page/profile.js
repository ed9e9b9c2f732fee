// The profile: the user's name, username and e-mail address, and what other people see of them.
'use strict';

let profile = {}; // the response to GET userinfo
let savedProfile = {}; // the values that the form was filled with

// loadProfile fills in every part of the page that depends on GET userinfo.
async function loadProfile() {
  const info = await api('GET', 'userinfo');
  const login = isGeneratedID(info.preferred_username) ? '' : info.preferred_username;
  profile = info;
  savedProfile = { name: info.name ?? '', login, email: info.pending_email ?? info.email ?? '' };
  for (const [field, value] of Object.entries(savedProfile)) $('profile-' + field).value = value;
  $('profile-login').required = login !== ''; // a username can be changed, but not removed
  // A verified address can be removed only in the "Login methods" section.
  $('profile-email').required = Boolean(info.email_verified);
  $('profile-email-hint').hidden = !unverifiedEmail(info);
  $('me').textContent = joinDetails(info.name, login || info.email || info.phone_number);
  for (const id of ['profile-password', 'old-password', 'enroll-password', 'deletion-password']) {
    showField(id, !info.no_password);
  }
  showFactorState(info);
  showKeyScopes(info.groups);
  await Promise.all([loadIdentities(info), loadPublicProfile()]);
}

// loadPublicProfile shows the name that other people see. The page fetches it from auth, which
// decides whether a name or login is public.
async function loadPublicProfile() {
  const found = await request('GET', withQuery('people', { ids: profile.sub })).catch(() => null);
  const person = found?.items[0];
  $('public-profile').hidden = !person;
  if (!person) return;
  const name = person.login ? `${person.name} (@${person.login})` : person.name;
  $('public-profile').textContent = t(name ? 'Other people see you as {0}.' : 'noPublicName', name);
}

onSubmit('profile', 'profile', async () => {
  // Send only the changed fields, because changing a username or an address needs the password or
  // a recent login.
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
  if (changes.email) sentCode = null;
  await loadProfile();
  if (!changes.email || $('verify').hidden) return t('Saved.');
  $('sent-code').focus();
  return t('codeSent', changes.email);
});

// The list of the user's addresses and linked accounts.
'use strict';

let loginWays = { providers: [] }; // the response to GET login/ways
// sentCode describes the login code that this page requested last: the address that received it,
// and the secret challenge that must be sent with it. If sentCode is null, a typed code is for the
// e-mail address that the user entered in the profile or sign-up form.
let sentCode = null;

const isAddress = ({ kind }) => ['mailto', 'tel'].includes(kind);
const isPrimary = ({ value }, user) => [user.email, user.phone_number].includes(value);
const unverifiedEmail = (user) => (user.email_verified ? user.pending_email : user.email);

function identityName(identity) {
  if (isAddress(identity)) return identity.value;
  return loginWays.providers.find(({ id }) => id === identity.kind)?.name ?? identity.kind;
}

// identityItem renders one of a user's verified login methods as a list item with the given buttons.
function identityItem(identity, user, buttons) {
  const details = [
    isPrimary(identity, user) && t('primary'),
    t('since {0}', formatDate(identity.since)),
  ];
  return listItem(identityName(identity), details, make('div', { className: 'row' }, buttons));
}

// changeButton returns a button that sends a request, and then reloads the list and the profile.
function changeButton(text, name, method, path, json) {
  return itemButton(t(text), name, 'methods', async () => {
    await api(method, path, json);
    await loadProfile();
  });
}

function renderIdentity(identity, user) {
  const name = identityName(identity);
  const path = 'identities/' + identity.id;
  const canBePrimary = isAddress(identity) && !isPrimary(identity, user);
  return identityItem(identity, user, [
    canBePrimary && changeButton('Make primary', name, 'PUT', path + '/primary'),
    changeButton('Remove', name, 'DELETE', path),
  ]);
}

// renderUnverified renders an address that the user has not verified yet. isSaved is true if the
// address is stored in the profile, and false if this page has only sent a code to it.
function renderUnverified(address, isSaved) {
  const buttons = [
    !$('send-code').hidden &&
      itemButton(t('Send code'), address, 'methods', () => sendCode(address)),
    isSaved && changeButton('Remove', address, 'PATCH', 'account', { email: '' }),
  ];
  return listItem(address, [t('unverified')], make('div', { className: 'row' }, buttons));
}

// loadIdentities shows the user's login methods. The argument is the response to GET userinfo.
async function loadIdentities(user) {
  const { items } = await api('GET', 'identities');
  const rows = items.map((identity) => renderIdentity(identity, user));
  const saved = unverifiedEmail(user);
  if (saved) rows.push(renderUnverified(saved, true));
  if (sentCode && sentCode.to !== saved) rows.push(renderUnverified(sentCode.to, false));
  $('methods').replaceChildren(...rows);
  $('verify').hidden = !sentCode && !(saved && loginWays.email);
  $('verify-label').textContent = t('Code for {0}', sentCode?.to ?? saved);
}

async function sendCode(to) {
  const { challenge } = await api('POST', 'login/code', { to });
  sentCode = { to, challenge };
  await loadIdentities(profile);
  $('sent-code').focus();
  return t('codeSent', to);
}

async function addIdentity(proof) {
  await api('POST', 'identities', proof);
  sentCode = null;
  await loadProfile();
  return t('Login method added.');
}

// loadMethods fills the "Login methods" section. If the browser has just returned from a social
// login, loadMethods also links that provider's account to the user.
async function loadMethods() {
  const result = takeProviderResult();
  loginWays = await api('GET', 'login/ways');
  showMethods(loginWays, 'methods', goToProvider);
  await runAction('profile', null, loadProfile);
  if (result?.error) throw new Error(result.error);
  if (result) return addIdentity(result.proof);
}

onSubmit('send-code', 'methods', () => sendCode($('address').value.trim()));

onSubmit('verify', 'methods', async () => {
  const status = await addIdentity({ challenge: sentCode?.challenge, code: $('sent-code').value });
  $('send-code').reset();
  $('verify').reset();
  return status;
});

// The client of auth's API that the login page and the account page share. Load it after base.js.
'use strict';

// The timeout is long because auth hashes passwords at a low priority.
const authTimeoutMs = 60_000;
const apiPrefix = document.body.dataset.apiPrefix ?? '';

// problemTexts has the messages for problem codes. errorText handles the others.
const problemTexts = {
  'auth-away': [
    'The login service is unavailable. Try again in a moment.',
    '지금은 로그인 서비스를 이용할 수 없어요. 잠시 후 다시 시도해 주세요.',
  ],
  busy: [
    'Too many people are logging in right now. Try again in a moment.',
    '지금 로그인하는 사람이 너무 많아요. 잠시 후 다시 시도해 주세요.',
  ],
  throttled: [
    'Too many attempts. Try again later.',
    '시도 횟수가 너무 많아요. 잠시 후 다시 시도해 주세요.',
  ],
  'credentials-wrong': ['Incorrect username or password.', '아이디나 비밀번호가 맞지 않아요.'],
  'second-factor-needed': [
    'Enter your password and your two-factor code.',
    '비밀번호와 2단계 인증 코드를 입력해 주세요.',
  ],
  'second-factor-wrong': [
    'The code is incorrect or has already been used.',
    '코드가 올바르지 않거나 이미 사용되었어요.',
  ],
  'login-code-wrong': [
    'The code is incorrect or has expired.',
    '코드가 올바르지 않거나 만료되었어요.',
  ],
  'user-disabled': ['This account is disabled.', '이용이 정지된 계정이에요.'],
  'provider-away': ['The login provider is unavailable.', '지금은 소셜 로그인을 이용할 수 없어요.'],
  'provider-refused': [
    'The provider did not confirm your login. Try again.',
    '소셜 로그인을 완료하지 못했어요. 다시 시도해 주세요.',
  ],
  'login-code-unknown': [
    'This login has expired. Start it again.',
    '로그인 시간이 지났어요. 처음부터 다시 시도해 주세요.',
  ],
  'log-in-again': [
    'For your security, log out and log in again before you do this.',
    '보안을 위해 로그아웃한 뒤 다시 로그인해 주세요.',
  ],
  'sign-up-closed': [
    'Sign-up is closed. Ask an administrator for an invitation.',
    '지금은 가입할 수 없어요. 관리자에게 초대를 요청해 주세요.',
  ],
  'invitation-unknown': [
    'This invitation is invalid, has expired or has already been used.',
    '올바르지 않거나 만료되었거나 이미 사용한 초대예요.',
  ],
  'reset-code-wrong': [
    'The reset code is incorrect, has expired or has already been used.',
    '재설정 코드가 올바르지 않거나 만료되었거나 이미 사용되었어요.',
  ],
  'login-taken': [
    'This username is taken. Choose another one.',
    '이미 사용 중인 아이디예요. 다른 아이디를 입력해 주세요.',
  ],
  'login-invalid': [
    'A username has up to 64 Latin letters, digits and . _ + @ -',
    '아이디는 영문, 숫자, . _ + @ - 만 써서 64자 이내로 입력해 주세요.',
  ],
  'name-invalid': [
    'This name is too long, or has characters that are not allowed.',
    '이름이 너무 길거나 사용할 수 없는 문자가 들어 있어요.',
  ],
  'email-invalid': ['Enter a valid e-mail address.', '올바른 이메일 주소를 입력해 주세요.'],
  'address-elsewhere': [
    'Another account uses this address. Log in to that account and add this login method, or create a new account.',
    '이 연락처를 쓰는 계정이 이미 있어요. 그 계정으로 로그인해 로그인 방법을 추가하거나, 새 계정을 만들어 주세요.',
  ],
  'identity-taken': [
    'Another account uses this login method. Remove it from that account first.',
    '다른 계정에서 쓰고 있는 로그인 방법이에요. 그 계정에서 먼저 삭제해 주세요.',
  ],
  'identity-last': [
    'This is your only login method. Set a password or add another method first.',
    '마지막 로그인 방법은 삭제할 수 없어요. 비밀번호를 설정하거나 다른 방법을 먼저 추가해 주세요.',
  ],
  'password-common': [
    'This password is too common. Choose another one.',
    '너무 흔한 비밀번호예요. 다른 비밀번호를 입력해 주세요.',
  ],
  'password-has-login': [
    'Your password must not contain your username.',
    '비밀번호에 아이디를 넣을 수 없어요.',
  ],
};
// These problems have only a Korean text. In English, the page shows auth's own message, which has
// more details, such as the minimum length.
const koreanProblemTexts = {
  'password-short': '비밀번호가 너무 짧아요. 더 긴 비밀번호를 사용해 주세요.',
  'password-long': '비밀번호가 너무 길어요.',
  'address-invalid': '전화번호나 이메일 주소를 다시 확인해 주세요.',
  'groups-invalid': '그룹 이름이 올바르지 않거나 그룹이 너무 많아요.',
  'client-invalid': '클라이언트 설정이 올바르지 않아요. ID와 URI를 확인해 주세요.',
};
const authText = translator({
  ...problemTexts,
  loginExpired: [
    'This login has expired or was started in another tab. Try again.',
    '로그인 시간이 지났거나 다른 탭에서 시작한 로그인이에요. 다시 시도해 주세요.',
  ],
  'Phone number': '전화번호',
  'E-mail address': '이메일 주소',
  'Phone number or e-mail address': '전화번호 또는 이메일 주소',
  'Continue with {0}': '{0} 계정으로 계속하기',
});

// isGeneratedID reports whether auth generated an ID or a username. Pages never show such a name.
const isGeneratedID = (id) => id.startsWith('u_');

// request returns the JSON of a successful response. Otherwise it throws an Error with the
// problem's status and code.
async function request(method, url, json) {
  const options = { json, timeout: authTimeoutMs };
  const response = await sendRequest(method, url, options).catch(() => null);
  if (!response) throw new Error(authText('auth-away'));
  if (response.ok) return response.json().catch(() => ({}));
  throw await problemOf(response);
}

// describeError returns the message for an error in the user's language.
function describeError(error) {
  if (Object.hasOwn(problemTexts, error.code)) return authText(error.code);
  if (error.status > 500) return authText('auth-away');
  return errorText(error, ko ? koreanProblemTexts : {});
}

// ---- Forms ----

// showField shows or hides an input with its label. A hidden input is not validated.
function showField(id, shown) {
  $(id).closest('label').hidden = !shown;
  $(id).disabled = !shown;
}

// runAction disables a control while an action runs. If the action throws, the error appears in the
// element with the ID `${section}-error`. If it returns a string, that appears in
// `${section}-status`.
async function runAction(section, control, action) {
  const status = $(section + '-status');
  status?.replaceChildren();
  $(section + '-error').replaceChildren();
  if (control) control.disabled = true;
  try {
    const text = await action();
    if (typeof text === 'string') status.textContent = text;
  } catch (error) {
    $(section + '-error').textContent = describeError(error);
  } finally {
    if (control) control.disabled = false;
  }
}

function onSubmit(id, section, action) {
  $(id).onsubmit = (event) => {
    event.preventDefault();
    runAction(section, $(id).querySelector('button'), action);
  };
}

function onClick(id, section, action) {
  $(id).onclick = () => runAction(section, $(id), action);
}

function actionButton(text, section, action) {
  return button(text, (event) => runAction(section, event.target, action));
}

// ---- Codes and providers ----

// showMethods shows the available login methods, given the response to GET login/ways. It sets up
// the form #send-code and adds a button for each provider, which calls startLogin with the
// provider's ID.
function showMethods({ phone, email, providers }, section, startLogin) {
  let label = phone ? 'Phone number' : 'E-mail address';
  if (phone && email) label = 'Phone number or e-mail address';
  $('address-label').textContent = authText(label);
  $('address').autocomplete = phone ? 'tel' : 'email';
  $('send-code').hidden = !phone && !email;
  $('providers').hidden = providers.length === 0;
  for (const { id, name } of providers) {
    const text = authText('Continue with {0}', name);
    $('providers').append(actionButton(text, section, () => startLogin(id)));
  }
}

// saveInTab stores a value for the next page in this tab.
function saveInTab(key, value) {
  sessionStorage.setItem('dongne.' + key, JSON.stringify(value));
}

// takeFromTab removes and returns what saveInTab stored, or returns null.
function takeFromTab(key) {
  try {
    const text = sessionStorage.getItem('dongne.' + key);
    sessionStorage.removeItem('dongne.' + key);
    return JSON.parse(text);
  } catch {
    return null; // a browser that blocks cookies also blocks the storage
  }
}

// goToProvider opens a provider's login page. The provider's result is valid only together with the
// challenge, which stays in this tab, so a link from another person cannot complete a login here.
async function goToProvider(id, state) {
  const { challenge, url } = await request('POST', `${apiPrefix}login/providers/${id}`, {
    return: location.origin + location.pathname,
  });
  saveInTab('provider', { challenge, state, suffix: location.search + location.hash });
  location.assign(url);
}

// takeProviderResult returns null unless the browser has just returned from a provider. In that
// case, it restores the page's URL, and returns the state that goToProvider was given, with either
// the proof of the login or an error message.
function takeProviderResult() {
  const started = takeFromTab('provider');
  if (location.search || !/^#(code|refused)=/.test(location.hash)) return null;
  const result = new URLSearchParams(location.hash.slice(1));
  history.replaceState(null, '', location.pathname + (started?.suffix ?? ''));
  if (started && result.has('code')) {
    return {
      state: started.state,
      proof: { challenge: started.challenge, code: result.get('code') },
    };
  }
  const error = result.get('refused') === 'provider-refused' ? 'provider-refused' : 'loginExpired';
  return { state: started?.state, error: authText(error) };
}

// If a link with a reset code or an invitation is opened in a tab that already shows this page,
// only the URL's fragment changes. Reload, so that the page reads the new fragment.
window.onhashchange = () => location.reload();

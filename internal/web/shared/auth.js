// The client of auth's API that the login page and the account page share. Load it after base.js.
'use strict';

// The timeout is long because auth hashes passwords at a low priority.
const authTimeoutMs = 60_000;
const apiPrefix = document.body.dataset.apiPrefix ?? '';

// problemTexts has the messages for problem codes. Other problems show auth's own text.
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
  'Continue with {0}': '{0}(으)로 계속하기',
});

// request returns the JSON of a successful response. Otherwise it throws an Error with a message
// for the user, and the problem's status and code.
async function request(method, url, json) {
  const options = { json, timeout: authTimeoutMs };
  const response = await sendRequest(method, url, options).catch(() => null);
  if (!response) throw new Error(authText('auth-away'));
  if (response.ok) return response.json().catch(() => ({}));
  const error = await problemOf(response);
  if (Object.hasOwn(problemTexts, error.code)) error.message = authText(error.code);
  else if (error.status > 500) error.message = `${authText('auth-away')} (${error.message})`;
  throw error;
}

// ---- Forms ----

// showField shows or hides an input with its label. A hidden input is not validated.
function showField(id, shown) {
  $(id).closest('label').hidden = !shown;
  $(id).disabled = !shown;
}

// runAction disables a control while an action runs. It shows the action's error in the element
// SECTION-error, or the text that the action returns in SECTION-status.
async function runAction(section, control, action) {
  const status = $(section + '-status');
  status?.replaceChildren();
  $(section + '-error').replaceChildren();
  if (control) control.disabled = true;
  try {
    const text = await action();
    if (typeof text === 'string') status.textContent = text;
  } catch (error) {
    $(section + '-error').textContent = error.message;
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

// showMethods fills in the form send-code and the list of providers from the response to
// GET login/ways. A provider's button calls startLogin with the provider's ID.
function showMethods({ phone, email, providers }, section, startLogin) {
  let label = phone ? 'Phone number' : 'E-mail address';
  if (phone && email) label = 'Phone number or e-mail address';
  $('address-label').textContent = authText(label);
  $('address').placeholder = phone ? '010-1234-5678' : 'minji@example.com';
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

// A link with a reset code or an invitation may be opened in a tab that already shows the page.
window.onhashchange = () => location.reload();

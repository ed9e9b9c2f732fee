'use strict';

// What the page says is in English where it stands; this is the same in Korean, and the refusal that people see most.
const korean = {
  'The service does not answer.': '서비스가 답하지 않아요.',
  'The new password': '새 비밀번호',
  'Sign up': '가입하기',
  'Set the password': '비밀번호 정하기',
  'Log in instead': '로그인하기',
  'If nobody had this login, it is yours now: log in.':
    '아무도 쓰지 않던 아이디라면 이제 내 것이에요. 로그인해 주세요.',
  'It is set: log in with it.': '비밀번호를 정했어요. 새 비밀번호로 로그인해 주세요.',
  'phone number': '전화번호',
  'e-mail address': '이메일 주소',
  ' or ': ' 또는 ',
  '{0} characters or more. A few unrelated words do well.':
    '{0}자 이상으로 정해 주세요. 서로 관계없는 낱말 몇 개가 좋아요.',
  'Continue with {0}': '{0}(으)로 계속하기',
  'New here? This is how you sign up, too.': '처음이신가요? 가입도 이렇게 해요.',
  'Nothing is set up to send codes, so they are in auth’s log.':
    '코드를 보낼 방법이 없어 auth의 로그에 남겨요.',
  'The code that goes to {0}': '{0}(으)로 보낸 코드',
  'It is good for five minutes. Tell it to nobody.':
    '5분 동안 쓸 수 있어요. 아무에게도 알려 주지 마세요.',
  'The other provider did not say who you are.': '다른 서비스가 누구인지 알려 주지 않았어요.',
  'That log-in did not begin here, or took too long. Try again.':
    '여기서 시작한 로그인이 아니거나 너무 오래 걸렸어요. 다시 해 주세요.',
  'If you have proven an address, a code is on its way there.':
    '확인된 주소가 있으면 그리로 코드를 보냈어요.',
  'Take away': '빼기',
  'Take {0} away': '{0} 빼기',
  'since {0}': '{0}부터',
  'You can log in with it now.': '이제 이것으로 로그인할 수 있어요.',
  'on · {0} recovery codes left': '켜짐 · 남은 복구 코드 {0}개',
  off: '꺼짐',
  'Set it up anew': '새로 설정하기',
  'Changed.': '바꿨어요.',
  'Delete {0}?': '{0} 지울까요?',
  'your account': '내 계정을',
  'You are logged out everywhere, and nobody can bring it back.':
    '모든 곳에서 로그아웃되고, 아무도 되돌릴 수 없어요.',
  End: '끝내기',
  'End the session of {0} from {1}': '{1}의 {0} 로그인 끝내기',
  'an unknown program': '모르는 프로그램',
  'An unknown program': '모르는 프로그램',
  'until {0}': '{0}까지',
  'last used {0}': '마지막 사용 {0}',
  'this one': '지금 여기',
  'It is on. From now on log-ins need a code.': '켰어요. 이제 로그인할 때 코드가 필요해요.',
  'It is off.': '껐어요.',
  'No more': '그만 알리기',
  Remove: '지우기',
  ours: '우리 앱',
  'People can log in to {0}.': '이제 {0}에 로그인할 수 있어요.',
  disabled: '막힘',
  'second factor': '2단계 인증',
  'logged in {0}': '마지막 로그인 {0}',
  'never logged in': '로그인한 적 없음',
  'Let him in again': '다시 들어오게 하기',
  'Disable, and end his sessions': '막고 모두 로그아웃시키기',
  Open: '열기',
  'Open {0}': '{0} 열기',
  'There is no such user.': '그런 사용자가 없어요.',
  'the account of {0}': '{0} 님의 계정을',
  'He is logged out everywhere, and nobody can bring it back.':
    '모든 곳에서 로그아웃되고, 아무도 되돌릴 수 없어요.',
  'Deleted.': '지웠어요.',
  'Take back': '거두기',
  'By {0}': '초대한 사람 {0}',
  'Set, from the next refresh on.': '정했어요. 다음에 토큰을 새로 받을 때부터예요.',
  'Disabled.': '막았어요.',
  'He may log in again.': '다시 로그인할 수 있어요.',
  'For {0} alone. Until {1} it sets a new password, where one logs in, under “Forgot the password?”.':
    '{0} 님만 쓸 수 있어요. {1}까지 로그인 화면의 “비밀번호를 잊었나요?”에서 새 비밀번호를 정할 수 있어요.',
  'Key {0}… is published, and signs once every verifier has it.':
    '키 {0}…를 알렸어요. 모두가 받으면 서명에 써요.',
  '{0} tokens of the older system are known. In shadow: {1} the same, {2} only there, {3} only here, {4} another user.':
    '이전 시스템의 토큰 {0}개를 알아요. 비교 결과: 같음 {1}, 이전에만 {2}, 여기에만 {3}, 다른 사용자 {4}.',
  'No route moves from an older system.': '이전 시스템에서 옮기는 경로가 없어요.',
  'Set, from the next request on.': '정했어요. 다음 요청부터예요.',
  ' by {0}': ' · {0} 님이',
  'You are invited. 초대받으셨어요.': '초대받으셨어요.',
  'Log in to go on to {0}.': '로그인하면 {0}(으)로 이어져요.',
  'the page that you want': '보려던 화면',
  'the app': '앱',
  'the login or the password is wrong': '아이디나 비밀번호가 틀렸어요.',
  'One log-in for the whole neighbourhood. 로그인 하나로 동네 전부.': '로그인 하나로 동네 전부.',
  'Send me a code': '코드 받기',
  'Code of your authenticator, or a recovery code': '인증 앱의 코드나 복구 코드',
  'Log in': '로그인',
  'Another code, or another address': '다른 코드나 다른 주소',
  'Begin a new account': '새 계정 만들기',
  'or with a password': '또는 비밀번호로',
  Login: '아이디',
  'The code that you were given': '받은 코드',
  Password: '비밀번호',
  '15 characters or more. A few unrelated words do well.':
    '15자 이상으로 정해 주세요. 서로 관계없는 낱말 몇 개가 좋아요.',
  Name: '이름',
  'E-mail, if you like': '이메일(선택)',
  'Sign up instead': '가입하기',
  'Forgot the password?': '비밀번호를 잊었나요?',
  'An administrator can give you a code, which is good for an hour, and once. Setting a new password logs you out everywhere.':
    '관리자에게 코드를 받을 수 있어요. 한 시간 동안 한 번 쓸 수 있어요. 새 비밀번호를 정하면 모든 곳에서 로그아웃돼요.',
  'Send the code to my e-mail address or phone': '내 이메일이나 전화로 코드 보내기',
  'Start page': '첫 화면',
  'Log out': '로그아웃',
  'Where you are logged in': '로그인한 곳',
  'Log out everywhere': '모든 곳에서 로그아웃',
  You: '나',
  'E-mail': '이메일',
  'Your password, for another login or address': '내 비밀번호(아이디나 주소를 바꿀 때)',
  'Change it': '바꾸기',
  'Delete my account': '내 계정 지우기',
  'Ways to log in': '로그인 방법',
  'Send a code there': '그리로 코드 보내기',
  'The code': '코드',
  'Add it': '추가하기',
  'API keys': 'API 키',
  'A key has only the rights that you select. It is valid until it expires or you end it above.':
    '키에는 선택한 권한만 있어요. 만료되거나 위에서 끝낼 때까지 쓸 수 있어요.',
  'Unlimited: it can also act as me, read my chats and spend my money':
    '제한 없음: 나를 대신해 채팅을 읽고 돈을 쓸 수도 있어요',
  'Limited API key': '제한된 API 키',
  'Unlimited API key: can act as you': '제한 없는 API 키: 나를 대신할 수 있음',
  'Select at least one right, or Unlimited.': '권한을 하나 이상 고르거나 제한 없음을 선택하세요.',
  'Where it is used': '쓰는 곳',
  'For how many days': '며칠 동안',
  'With these of your rights': '이 권한으로',
  'Make a key': '키 만들기',
  'Send it as': '이렇게 보내세요:',
  ', or as the password of a log-in by Basic. It is not shown again.':
    ', 또는 Basic 로그인의 비밀번호로요. 다시 보여 드리지 않아요.',
  'The one you have': '지금 비밀번호',
  'The new one': '새 비밀번호',
  'Changing it logs you out everywhere else.': '바꾸면 다른 모든 곳에서 로그아웃돼요.',
  'Second factor': '2단계 인증',
  'Your password': '내 비밀번호',
  'Set it up': '설정하기',
  'Take it away': '없애기',
  'Give this to your authenticator, then type the code that it shows. It is not shown again.':
    '인증 앱에 넣고, 앱에 나오는 코드를 적어 주세요. 다시 보여 드리지 않아요.',
  'Open in an authenticator': '인증 앱에서 열기',
  Code: '코드',
  Confirm: '확인',
  'Recovery codes: each lets you in once without the authenticator. Write them down; they are not shown again.':
    '복구 코드: 인증 앱 없이 하나로 한 번씩 들어올 수 있어요. 적어 두세요. 다시 보여 드리지 않아요.',
  'Apps that know you': '나를 아는 앱',
  'Apps to log in to': '로그인할 수 있는 앱',
  administrators: '관리자',
  'Its id': '앱 아이디',
  'What people call it': '앱 이름',
  'Where codes go': '코드를 보낼 곳',
  'Where people go after a log-out, if it says so': '로그아웃한 뒤에 갈 곳(선택)',
  'It runs on people’s own machines, and can keep no secret':
    '사용자의 기기에서 돌아가 비밀을 지킬 수 없어요',
  'It is ours: it may do what its users may, and nobody is asked':
    '우리 앱이에요. 묻지 않고 사용자가 할 수 있는 일을 해요',
  'Register it': '등록하기',
  'Its secret, which is not shown again:': '앱의 비밀이에요. 다시 보여 드리지 않아요:',
  Users: '사용자',
  'Name, login or address': '이름, 아이디 또는 주소',
  Find: '찾기',
  More: '더 보기',
  Groups: '그룹',
  Set: '정하기',
  Disable: '막기',
  'Delete the account': '계정 지우기',
  'The second factor is lost, too': '2단계 인증도 잃어버렸어요',
  'Code of your own second factor': '내 2단계 인증 코드',
  'Make a code for a new password': '새 비밀번호용 코드 만들기',
  Invitations: '초대',
  'Groups, if any': '그룹(선택)',
  Days: '일수',
  'Make a link': '링크 만들기',
  'It lets one person sign up. It is not shown again.':
    '한 사람이 가입할 수 있어요. 다시 보여 드리지 않아요.',
  'Keys and migration': '키와 이전',
  'Make a new signing key': '새 서명 키 만들기',
  Route: '경로',
  Stage: '단계',
  'Audit trail': '감사 기록',
  'Look again': '다시 보기',
  'Older ones': '더 오래된 기록',
  'Delete it': '지우기',
  'Keep it': '그대로 두기',
  'Latin letters, digits, and any of . _ + @ -': '영문자, 숫자, . _ + @ -',
  'Latin letters, digits, and any of . _ -': '영문자, 숫자, . _ -',
  '6 digits': '숫자 6자리',
};
const t = translator(korean);
translateMarkup(t);

const answerMax = 60_000; // ms until a request counts as lost; on a busy machine passwords wait, as they are hashed at a low priority

// away is what is remembered of who comes back from another provider, with #code=… or #refused=…
const away = /^#(code|refused)=/.test(location.hash)
  ? JSON.parse(sessionStorage.getItem('away') ?? '{}')
  : null;
sessionStorage.removeItem('away');
const answered = new URLSearchParams(away ? location.hash.slice(1) : '');
if (away) history.replaceState(null, '', location.pathname + (away.search ?? ''));

// The session is in cookies that no script can read. Who was sent here by an app, or a page of the gateway, goes on to what that has asked for.
const sent = new URLSearchParams(location.search);
const isOwn = (to) => {
  // the session is good at all ports of this host
  const u = URL.canParse(to, location.origin) ? new URL(to, location.origin) : null;
  return u?.hostname === location.hostname && [location.protocol, 'https:'].includes(u.protocol);
};
const next = isOwn(sent.get('next') ?? '') ? (sent.get('next') ?? '') : '';
let invitation = ''; // the code of one, by which one signs up
let way = 'log in'; // or 'sign up', or 'reset' the password
let older = ''; // cursor of the audit trail
let user = null; // that was found

const when = new Intl.DateTimeFormat(locale, { dateStyle: 'medium', timeStyle: 'short' });

// ---- The API -------------------------------------------------------------------------------------------------------

// send answers the JSON, or throws an error with what the problem says.
async function send(method, path, headers, body) {
  const response = await sendRequest(method, path, { headers, body, timeout: answerMax }).catch(
    () => {
      throw new Error(t('The service does not answer.'));
    },
  );
  if (response.ok) return response.json().catch(() => ({}));
  const error = await problemOf(response);
  error.message = t(error.message);
  throw error;
}

async function request(method, path, body) {
  try {
    return await (body === undefined
      ? send(method, path, {})
      : send(method, path, { 'Content-Type': 'application/json' }, JSON.stringify(body)));
  } catch (error) {
    if (
      error.status === 401 &&
      (error.code === 'token-invalid' || error.code === 'unauthenticated')
    )
      leave();
    throw error;
  }
}

// enter goes on with the tokens of a log-in.
async function enter(pair) {
  await request('POST', 'session', { refresh_token: pair.refresh_token });
  if (next) location.assign(next);
  else await begin();
}

// leave goes where one logs in.
function leave() {
  location.reload();
}

// attempt runs what a form or a button does, once at a time, and shows what came of it.
async function attempt(part, button, work) {
  const said = $(part + '-said');
  $(part + '-error').textContent = '';
  if (said) said.textContent = '';
  button.disabled = true;
  try {
    const words = await work();
    if (said && words) said.textContent = words;
  } catch (error) {
    $(part + '-error').textContent = error.message;
  } finally {
    button.disabled = false;
  }
}

function onForm(id, part, work) {
  $(id).onsubmit = (e) => {
    e.preventDefault();
    attempt(part, $(id).querySelector('button'), work);
  };
}

// ---- Logging in, and signing up ------------------------------------------------------------------------------------

function showWay(to) {
  way = to;
  for (const part of ['name-part', 'email-part']) $(part).hidden = way !== 'sign up';
  for (const part of ['reset-part', 'forgot-hint']) $(part).hidden = way !== 'reset';
  $('reset-code').disabled = way !== 'reset';
  $('password-hint').hidden = way === 'log in';
  $('forgot').hidden = way !== 'log in';
  showCodeWays();
  $('code-part').hidden = true;
  $('password').autocomplete = way === 'log in' ? 'current-password' : 'new-password';
  $('password-label').textContent = t(way === 'reset' ? 'The new password' : 'Password');
  $('come-in').textContent = t(
    { 'log in': 'Log in', 'sign up': 'Sign up', reset: 'Set the password' }[way],
  );
  $('other-way').textContent = t(way === 'log in' ? 'Sign up instead' : 'Log in instead');
}

function goWay(to) {
  $('sign-in-error').textContent = $('sign-in-said').textContent = '';
  showWay(to);
}

$('other-way').onclick = () => goWay(way === 'log in' ? 'sign up' : 'log in');
$('forgot').onclick = () => goWay('reset');

onForm('sign-in-form', 'sign-in', async () => {
  const body = { login: $('login').value, password: $('password').value };
  if (way === 'sign up' && invitation) {
    await request('POST', 'invitations/accept', {
      ...body,
      code: invitation,
      name: $('name').value,
      email: $('email').value,
    });
    invitation = '';
    showWay('log in');
  }
  if (way === 'sign up') {
    await send(
      'POST',
      'signup',
      { 'Content-Type': 'application/json' },
      JSON.stringify({ ...body, name: $('name').value, email: $('email').value }),
    );
    showWay('log in');
    return t('If nobody had this login, it is yours now: log in.');
  }
  if (way === 'reset') {
    await send(
      'POST',
      'password/reset',
      { 'Content-Type': 'application/json' },
      JSON.stringify({
        login: body.login,
        code: $('reset-code').value,
        new_password: body.password,
      }),
    );
    $('reset-code').value = '';
    showWay('log in');
    return t('It is set: log in with it.');
  }
  if ($('code').value) body.code = $('code').value.trim();
  let pair;
  try {
    pair = await send(
      'POST',
      'login',
      { 'Content-Type': 'application/json' },
      JSON.stringify(body),
    );
  } catch (error) {
    if (error.code === 'second-factor-needed') {
      $('code-part').hidden = false;
      $('code').focus();
      return '';
    }
    throw error;
  }
  $('password').value = $('code').value = '';
  await enter(pair);
});

$('leave').onclick = async () => {
  await request('POST', 'logout').catch(() => {});
  leave();
};

// ---- Without a password: a code that is sent, or an account elsewhere ------------------------------------------------

let ways = null; // that are switched on
let asked = null; // what was answered to who wants a code: the challenge, and to whom it goes
const placeOf = () =>
  [ways.phone && t('phone number'), ways.email && t('e-mail address')]
    .filter(Boolean)
    .join(t(' or '));
const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);

async function loadWays() {
  ways = await send('GET', 'login/ways', {}).catch(() => null);
  if (!ways) return;
  for (const id of ['ask', 'own']) {
    $(id + '-label').textContent = capital(placeOf());
    $(id + '-to').placeholder = ways.phone ? '010-1234-5678' : 'minji@example.com';
    $(id + '-to').autocomplete = ways.phone ? 'tel' : 'email';
  }
  $('own-ask').hidden = !placeOf();
  $('password-hint').textContent = t(
    '{0} characters or more. A few unrelated words do well.',
    ways.password_min,
  );
  for (const id of ['providers', 'own-providers'])
    $(id).replaceChildren(
      ...ways.providers.map((p) =>
        make('button', {
          type: 'button',
          textContent: t('Continue with {0}', p.name),
          onclick: (e) => depart(p.id, id === 'providers' ? 'code' : 'own', e.target),
        }),
      ),
    );
  showCodeWays();
}

// showCodeWays shows them, unless a password is to be set anew; and while a code is on its way nothing else.
function showCodeWays() {
  const here = Boolean(ways) && way !== 'reset',
    answering = !$('answer').hidden;
  $('code-ways').hidden = !here || (!placeOf() && !answering);
  $('providers').hidden = !here || answering;
  $('ask-hint').textContent = [
    (ways?.sign_up === 'open' || invitation) && t('New here? This is how you sign up, too.'),
    ways?.codes_logged && t('Nothing is set up to send codes, so they are in auth’s log.'),
  ]
    .filter(Boolean)
    .join(' ');
  $('or').hidden = !here || answering || (!placeOf() && !ways.providers.length);
  $('sign-in-form').hidden = here && answering;
  $('forgot-send').hidden = way !== 'reset' || !ways || !placeOf();
  $('other-way').hidden = way === 'log in' && Boolean(ways) && ways.sign_up !== 'open';
}

function showAnswer(wanted) {
  $('answer').hidden = !wanted;
  $('ask').hidden = wanted;
  $('anew').hidden = $('answer-factor-part').hidden = true;
  showCodeWays();
  $(wanted ? 'answer-code' : 'ask-to').focus();
}

// comeIn logs in with a challenge and its code.
async function comeIn(proof) {
  try {
    await enter(await request('POST', 'login/by-code', proof));
  } catch (error) {
    const factor = Boolean(error.code?.startsWith('second-factor')),
      elsewhere = error.code === 'address-elsewhere';
    if (factor || elsewhere) showAnswer(true); // also of who comes back from another provider
    $('anew').hidden = !elsewhere;
    $('answer-factor-part').hidden = !factor;
    if (error.code !== 'second-factor-needed') throw error;
    $('answer-factor').focus();
  }
}

const proofOf = (more) => ({
  challenge: asked.challenge,
  code: asked.code ?? $('answer-code').value,
  second_factor: $('answer-factor').value.trim(),
  invitation,
  ...more,
});

onForm('ask', 'code', async () => {
  asked = await request('POST', 'login/code', { to: $('ask-to').value, invitation });
  $('answer').reset();
  $('answer-label').textContent = t('The code that goes to {0}', $('ask-to').value.trim());
  $('answer-hint').textContent = t('It is good for five minutes. Tell it to nobody.');
  $('answer-code-part').hidden = false;
  $('answer-code').required = true;
  showAnswer(true);
});
onForm('answer', 'code', () => comeIn(proofOf()));
$('anew').onclick = () => attempt('code', $('anew'), () => comeIn(proofOf({ new: true })));
$('ask-again').onclick = () => {
  $('code-error').textContent = '';
  showAnswer(false);
};

// depart goes to another provider. The challenge stays in this tab, so that nobody else's link ends a log-in that began here.
const depart = (id, part, button) =>
  attempt(part, button, async () => {
    const left = await request('POST', 'login/providers/' + id, { return: location.pathname });
    sessionStorage.setItem(
      'away',
      JSON.stringify({ challenge: left.challenge, part, invitation, search: location.search }),
    );
    location.assign(left.url);
  });

// arrive goes on with what another provider's answer was.
async function arrive() {
  if (answered.get('refused') === 'provider-refused')
    throw new Error(t('The other provider did not say who you are.'));
  if (!away.challenge || answered.has('refused'))
    throw new Error(t('That log-in did not begin here, or took too long. Try again.'));
  asked = { challenge: away.challenge, code: answered.get('code') };
  invitation = away.invitation;
  $('answer-code-part').hidden = true;
  $('answer-code').required = false;
  if (away.part === 'code') return comeIn(proofOf());
  await request('POST', 'identities', { challenge: asked.challenge, code: asked.code });
  await loadOwn();
}

$('forgot-send').onclick = () =>
  $('login').reportValidity() &&
  attempt('sign-in', $('forgot-send'), async () => {
    await request('POST', 'password/forgotten', { login: $('login').value });
    return t('If you have proven an address, a code is on its way there.');
  });

// loadOwn shows what one has proven.
async function loadOwn() {
  const { items } = await request('GET', 'identities');
  const names = Object.fromEntries(ways?.providers.map((p) => [p.id, p.name]) ?? []);
  $('own').replaceChildren(
    ...items.map((i) => {
      const remove = make('button', { textContent: t('Take away') });
      const own = i.kind === 'mailto' || i.kind === 'tel';
      remove.setAttribute('aria-label', t('Take {0} away', own ? i.value : i.kind));
      remove.onclick = () =>
        attempt('own', remove, async () => {
          await request('DELETE', 'identities/' + i.id);
          await Promise.all([loadOwn(), loadUser()]);
        });
      return make(
        'li',
        {},
        make(
          'div',
          {},
          own ? i.value : (names[i.kind] ?? i.kind),
          make('small', { textContent: t('since {0}', when.format(new Date(i.since))) }),
        ),
        remove,
      );
    }),
  );
}

onForm('own-ask', 'own', async () => {
  asked = await request('POST', 'login/code', { to: $('own-to').value });
  $('own-answer').hidden = false;
  $('own-code').focus();
});
onForm('own-answer', 'own', async () => {
  await request('POST', 'identities', { challenge: asked.challenge, code: $('own-code').value });
  $('own-ask').reset();
  $('own-answer').reset();
  $('own-answer').hidden = true;
  await Promise.all([loadOwn(), loadUser()]);
  return t('You can log in with it now.');
});

// ---- One's own account ---------------------------------------------------------------------------------------------

async function loadUser() {
  const info = await request('GET', 'userinfo');
  const login =
    info.preferred_username === info.sub && info.sub.startsWith('u_')
      ? (info.email ?? info.phone_number ?? info.sub)
      : info.preferred_username; // who chose none
  $('me').textContent = info.name ? `${info.name} · ${login}` : login;
  for (const [part, field] of [
    ['before-part', 'before'],
    ['enrol-part', 'enrol-password'],
  ]) {
    $(part).hidden = info.no_password;
    $(field).required = !info.no_password;
  }
  $('profile-name').value = info.name ?? '';
  $('profile-login').value = info.preferred_username;
  $('profile-email').value = info.email ?? '';
  $('profile-part').hidden = info.no_password;
  $('factor-state').textContent = info.second_factor
    ? t('on · {0} recovery codes left', info.recovery_codes_left)
    : t('off');
  $('enrol-button').textContent = t(info.second_factor ? 'Set it up anew' : 'Set it up');
  $('unenrol').hidden = !info.second_factor;
  $('key-scope').hidden = info.groups.length === 0;
  $('key-scope').replaceChildren(
    $('key-scope').querySelector('legend'),
    ...info.groups.map((right) =>
      make(
        'label',
        { className: 'check' },
        make('input', { type: 'checkbox', value: right }),
        ' ' + right,
      ),
    ),
  );
}

onForm('profile', 'profile', async () => {
  await request('PATCH', 'account', {
    name: $('profile-name').value,
    login: $('profile-login').value,
    email: $('profile-email').value,
    password: $('profile-password').value,
  });
  $('profile-password').value = '';
  await loadUser();
  return t('Changed.');
});

// sure asks before something is deleted.
function sure(what, text) {
  $('sure-title').textContent = t('Delete {0}?', what);
  $('sure-text').textContent = text;
  return confirmWith($('sure'), $('sure-yes'), $('sure-no'));
}

$('remove-me').onclick = () =>
  attempt('profile', $('remove-me'), async () => {
    if (
      !(await sure(
        t('your account'),
        t('You are logged out everywhere, and nobody can bring it back.'),
      ))
    )
      return;
    await request('DELETE', 'account', { password: $('profile-password').value });
    leave();
  });

function describeSession(s) {
  const parts = s.api_key
    ? [
        s.limited ? t('Limited API key') : t('Unlimited API key: can act as you'),
        s.scope,
        s.address,
        t('until {0}', when.format(new Date(s.expires_at))),
      ]
    : [s.address, t('last used {0}', when.format(new Date(s.used_at)))];
  return parts.filter(Boolean).join(' · ');
}

async function loadSessions() {
  const { items } = await request('GET', 'sessions');
  $('sessions').replaceChildren(
    ...items.reverse().map((s) => {
      const end = make('button', { textContent: t('End') });
      end.setAttribute(
        'aria-label',
        t('End the session of {0} from {1}', s.user_agent || t('an unknown program'), s.address),
      );
      end.onclick = () =>
        attempt('sessions', end, async () => {
          await request('DELETE', 'sessions/' + encodeURIComponent(s.id));
          await loadSessions();
        });
      return make(
        'li',
        {},
        make(
          'div',
          {},
          (s.user_agent || t('An unknown program')).slice(0, 120),
          make('small', { textContent: describeSession(s) }),
        ),
        s.current ? make('span', { className: 'here', textContent: t('this one') }) : end,
      );
    }),
  );
}

$('everywhere').onclick = () =>
  attempt('sessions', $('everywhere'), async () => {
    await request('DELETE', 'sessions');
    leave();
  });

onForm('key', 'key', async () => {
  const scope = [...$('key-scope').querySelectorAll('input:checked')].map((right) => right.value);
  const limited = !$('key-unlimited').checked;
  if (limited && scope.length === 0) throw new Error(t('Select at least one right, or Unlimited.'));
  const made = await request('POST', 'api-keys', {
    name: $('key-name').value,
    days: Number($('key-days').value),
    scope,
    limited,
  });
  $('key-text').textContent = made.key;
  $('key-made').hidden = false;
  $('key').reset();
  await loadSessions();
});

onForm('change', 'change', async () => {
  await request('POST', 'password', {
    password: $('before').value,
    new_password: $('after').value,
  });
  $('change').reset();
  await loadSessions();
  return t('Changed.');
});

onForm('enrol', 'factor', async () => {
  const { secret, uri } = await request('POST', 'second-factor', {
    password: $('enrol-password').value,
  });
  $('secret').textContent = secret.replace(/(.{4})(?=.)/g, '$1 ');
  $('uri').href = uri;
  $('enrol').reset();
  $('recovery').hidden = true;
  $('confirm').hidden = false;
  $('confirm-code').focus();
});

onForm('confirm', 'factor', async () => {
  const { recovery_codes: codes } = await request('POST', 'second-factor/confirm', {
    code: $('confirm-code').value,
  });
  $('confirm').reset();
  $('confirm').hidden = true;
  $('secret').textContent = '';
  $('uri').removeAttribute('href');
  $('codes').replaceChildren(...codes.map((c) => make('li', { textContent: c })));
  $('recovery').hidden = false;
  await loadUser();
  return t('It is on. From now on log-ins need a code.');
});

$('unenrol').onclick = () => {
  if (!$('enrol').reportValidity()) return;
  attempt('factor', $('unenrol'), async () => {
    await request('DELETE', 'second-factor', { password: $('enrol-password').value });
    $('enrol').reset();
    $('recovery').hidden = $('confirm').hidden = true;
    await loadUser();
    return t('It is off.');
  });
};

// ---- Apps ----------------------------------------------------------------------------------------------------------

// listOf fills a list with apps, each with a button that lets go of it.
function listOf(id, apps, what, path, tell) {
  $(id).replaceChildren(
    ...apps.map((app) => {
      const end = make('button', { textContent: what });
      end.setAttribute('aria-label', `${what}: ${app.client_name || app.client_id}`);
      end.onclick = () =>
        attempt(id, end, async () => {
          await request('DELETE', `${path}/${encodeURIComponent(app.client_id)}`);
          await Promise.all([path === 'consents' ? loadConsents() : loadClients(), loadSessions()]);
        });
      return make(
        'li',
        {},
        make(
          'div',
          {},
          app.client_name || app.client_id,
          make('small', { textContent: tell(app) }),
        ),
        end,
      );
    }),
  );
}

async function loadConsents() {
  const { items } = await request('GET', 'consents');
  $('consents-part').hidden = items.length === 0;
  listOf('consents', items, t('No more'), 'consents', (app) =>
    app.scope.replace(/\bopenid\b ?/, ''),
  );
}

async function loadClients() {
  const { items } = await request('GET', 'clients');
  listOf('clients', items, t('Remove'), 'clients', (app) =>
    [app.client_id, app.first_party && t('ours'), app.redirect_uris.join(' ')]
      .filter(Boolean)
      .join(' · '),
  );
}

onForm('client', 'clients', async () => {
  const words = (id) => $(id).value.split(/\s+/).filter(Boolean);
  const made = await request('PUT', 'clients/' + encodeURIComponent($('client-id').value), {
    client_name: $('client-name').value,
    redirect_uris: words('client-redirects'),
    post_logout_redirect_uris: words('client-leaves'),
    first_party: $('client-own').checked,
    ...($('client-public').checked && { token_endpoint_auth_method: 'none' }),
  });
  $('client-secret').textContent = made.client_secret ?? '';
  $('client-made').hidden = !made.client_secret;
  $('client').reset();
  await loadClients();
  return t('People can log in to {0}.', made.client_name || made.client_id);
});

// ---- Administrators ------------------------------------------------------------------------------------------------

async function loadFound(id) {
  user = await request('GET', 'users/' + encodeURIComponent(id));
  $('found-name').textContent = [user.name, user.preferred_username, user.email]
    .filter(Boolean)
    .join(' · ');
  $('found-state').textContent = [
    user.disabled && t('disabled'),
    user.second_factor && t('second factor'),
    user.logged_in_at
      ? t('logged in {0}', when.format(new Date(user.logged_in_at)))
      : t('never logged in'),
  ]
    .filter(Boolean)
    .join(' · ');
  $('groups-text').value = user.groups.join(' ');
  $('disable').textContent = t(
    user.disabled ? 'Let him in again' : 'Disable, and end his sessions',
  );
  $('reset').reset();
  $('lost-part').hidden = !user.second_factor;
  $('own-part').hidden = $('made').hidden = true;
  $('found').hidden = false;
}

let morePeople = ''; // cursor of the list

async function loadPeople(cursor) {
  const { items, next } = await request(
    'GET',
    `users?limit=5&query=${encodeURIComponent($('find-id').value.trim())}&cursor=${encodeURIComponent(cursor)}`,
  );
  const rows = items.map((u) => {
    const open = make('button', { type: 'button', textContent: t('Open') });
    open.setAttribute('aria-label', t('Open {0}', u.preferred_username));
    open.onclick = () => attempt('users', open, () => loadFound(u.sub));
    return make(
      'li',
      {},
      make(
        'div',
        {},
        u.name || u.preferred_username,
        make('small', {
          textContent: [
            u.name && u.preferred_username,
            u.email,
            t('since {0}', when.format(new Date(u.created_at))),
            u.disabled && t('disabled'),
          ]
            .filter(Boolean)
            .join(' · '),
        }),
      ),
      open,
    );
  });
  if (cursor) $('people').append(...rows);
  else $('people').replaceChildren(...rows);
  morePeople = next ?? '';
  $('more-people').hidden = !morePeople;
  return items;
}

onForm('find', 'users', async () => {
  $('found').hidden = true;
  const items = await loadPeople('');
  if (items.length === 1 && !morePeople) await loadFound(items[0].sub);
  if (!items.length && !morePeople) throw new Error(t('There is no such user.'));
});
$('more-people').onclick = () =>
  attempt('users', $('more-people'), async () => {
    await loadPeople(morePeople);
  });

$('remove').onclick = () =>
  attempt('users', $('remove'), async () => {
    if (
      !(await sure(
        t('the account of {0}', user.preferred_username),
        t('He is logged out everywhere, and nobody can bring it back.'),
      ))
    )
      return;
    await request('DELETE', 'users/' + encodeURIComponent(user.sub));
    $('found').hidden = true;
    await loadPeople('');
    return t('Deleted.');
  });

async function loadInvitations() {
  const { items } = await request('GET', 'invitations');
  $('invitations').replaceChildren(
    ...items.map((i) => {
      const remove = make('button', { textContent: t('Take back') });
      remove.onclick = () =>
        attempt('invite', remove, async () => {
          await request('DELETE', 'invitations/' + i.id);
          await loadInvitations();
        });
      return make(
        'li',
        {},
        make(
          'div',
          {},
          t('By {0}', i.by),
          make('small', {
            textContent: [t('until {0}', when.format(new Date(i.expires_at))), ...i.groups].join(
              ' · ',
            ),
          }),
        ),
        remove,
      );
    }),
  );
}

onForm('invite', 'invite', async () => {
  const made = await request('POST', 'invitations', {
    groups: $('invite-groups').value.split(/\s+/).filter(Boolean),
    days: Number($('invite-days').value),
  });
  $('invited-url').textContent = made.url;
  $('invited').hidden = false;
  await loadInvitations();
});
onForm('groups', 'users', async () => {
  await request('PUT', `users/${encodeURIComponent(user.sub)}/groups`, {
    groups: $('groups-text').value.split(/\s+/).filter(Boolean),
  });
  await loadFound(user.sub);
  return t('Set, from the next refresh on.');
});
$('disable').onclick = () =>
  attempt('users', $('disable'), async () => {
    await request(
      user.disabled ? 'DELETE' : 'PUT',
      `users/${encodeURIComponent(user.sub)}/disabled`,
    );
    await loadFound(user.sub);
    return t(user.disabled ? 'Disabled.' : 'He may log in again.');
  });

onForm('reset', 'users', async () => {
  const body = { remove_second_factor: $('lost').checked, code: $('again-code').value.trim() };
  const made = await request(
    'POST',
    `users/${encodeURIComponent(user.sub)}/reset-code`,
    body,
  ).catch((error) => {
    if (error.code !== 'second-factor-needed') throw error;
  });
  $('own-part').hidden = Boolean(made);
  if (!made) return $('again-code').focus();
  $('reset').reset();
  $('made-code').textContent = made.code;
  $('made-hint').textContent = t(
    'For {0} alone. Until {1} it sets a new password, where one logs in, under “Forgot the password?”.',
    made.preferred_username,
    when.format(new Date(made.expires_at)),
  );
  $('made').hidden = false;
});

$('rotate').onclick = () =>
  attempt('system', $('rotate'), async () => {
    const { kid } = await request('POST', 'keys/rotate');
    return t('Key {0}… is published, and signs once every verifier has it.', kid.slice(0, 8));
  });

async function loadMigration() {
  const m = await request('GET', 'migrate');
  $('stages').replaceChildren(
    ...Object.entries(m.stages).map(([route, stage]) =>
      make('li', {}, make('span', { textContent: route }), make('b', { textContent: stage })),
    ),
  );
  const s = m.shadow;
  $('shadow').textContent =
    m.tokens || Object.keys(m.stages).length
      ? t(
          '{0} tokens of the older system are known. In shadow: {1} the same, {2} only there, {3} only here, {4} another user.',
          m.tokens,
          s.same,
          s.only_legacy,
          s.only_new,
          s.other_user,
        )
      : t('No route moves from an older system.');
}

onForm('stage', 'system', async () => {
  await request('PUT', 'migrate/routes/' + encodeURIComponent($('stage-route').value), {
    stage: $('stage-name').value,
  });
  await loadMigration();
  return t('Set, from the next request on.');
});

async function loadEvents(cursor) {
  const { items, next } = await request(
    'GET',
    'events?limit=50' + (cursor ? '&cursor=' + encodeURIComponent(cursor) : ''),
  );
  const rows = items.map((e) =>
    make(
      'li',
      {},
      make(
        'div',
        {},
        make('b', { textContent: e.kind }),
        e.user ? ' ' + e.user : '',
        e.by && e.by !== e.user ? t(' by {0}', e.by) : '',
        make('small', { textContent: [e.detail, e.address].filter(Boolean).join(' · ') }),
      ),
      make('time', { dateTime: e.at, textContent: when.format(new Date(e.at)) }),
    ),
  );
  if (cursor) $('events').append(...rows);
  else $('events').replaceChildren(...rows);
  older = next ?? '';
  $('older').hidden = !older;
}

$('again').onclick = () => attempt('events', $('again'), () => loadEvents(''));
$('older').onclick = () => attempt('events', $('older'), () => loadEvents(older));

// ---- Start ---------------------------------------------------------------------------------------------------------

async function begin() {
  const who = await request('GET', 'whoami');
  $('home').hidden = location.pathname === '/';
  $('sign-in').hidden = true;
  $('app').hidden = false;
  const part = (name, load) =>
    load().catch((error) => {
      $(name + '-error').textContent = error.message;
    });
  const loads = [
    part('factor', loadUser),
    part('sessions', loadSessions),
    part('own', loadOwn),
    part('consents', loadConsents),
  ];
  if (who.scope.includes('admin')) {
    for (const id of ['users-part', 'invite-part', 'clients-part', 'system-part', 'events-part'])
      $(id).hidden = false;
    loads.push(
      part('users', () => loadPeople('')),
      part('invite', loadInvitations),
      part('clients', loadClients),
      part('system', loadMigration),
      part('events', () => loadEvents('')),
    );
  }
  await Promise.all(loads);
}

async function start() {
  showWay('log in');
  await loadWays();
  const link = new URLSearchParams(location.hash.slice(1)); // of a mail: #login=minji&reset=x4k7-…
  if (link.has('reset')) {
    history.replaceState(null, '', location.pathname);
    showWay('reset');
    $('login').value = link.get('login') ?? '';
    $('reset-code').value = link.get('reset');
  } else if (link.has('invitation')) {
    history.replaceState(null, '', location.pathname);
    invitation = link.get('invitation');
    showWay('sign up');
    $('greeting').textContent = t('You are invited. 초대받으셨어요.');
  } else if (next) {
    $('greeting').textContent = t(
      'Log in to go on to {0}.',
      sent.get('app') || t(next.startsWith('/') ? 'the page that you want' : 'the app'),
    );
    $('login').value = sent.get('login') ?? '';
  } else {
    const answer = await fetch('whoami', {
      cache: 'no-store',
      signal: AbortSignal.timeout(answerMax),
    }).catch(() => null);
    const who = answer?.ok ? await answer.json().catch(() => null) : null;
    if (who?.user) await begin();
  }
  const inside = !$('app').hidden;
  $('sign-in').hidden = inside;
  if (away) await attempt(inside ? 'own' : 'code', $('come-in'), arrive);
  else if (!inside && ways?.providers.some((p) => p.id === link.get('with')))
    await depart(link.get('with'), 'code', $('come-in')); // of the gateway's page
}

window.onhashchange = () => location.reload(); // such a link, in a tab that shows this page
start();

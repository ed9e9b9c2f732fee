// The login page's texts in Korean. The longest ones have a short key, and their English text too.
'use strict';

const korean = {
  'Log in': '로그인',
  'One account for everything on this site.': '계정 하나로 이 사이트의 모든 서비스를 이용하세요.',
  Continue: '계속하기',
  'Continue to {0}': '{0} 열기',
  'Log out': '로그아웃',
  'Send me a code': '코드 받기',
  'New here? This also creates your account.': '처음이신가요? 인증하면 바로 가입돼요.',
  'No sender is configured, so codes appear in auth’s log.':
    '발송 설정이 없어 코드가 auth 로그에 기록돼요.',
  or: '또는',
  'The code expires in five minutes. Do not share it with anyone.':
    '코드는 5분 동안 유효해요. 다른 사람에게 알려 주지 마세요.',
  'Authenticator code or recovery code': '인증 앱 코드 또는 복구 코드',
  'Start over': '처음부터 다시 하기',
  'Create a new account': '새 계정 만들기',
  Username: '아이디',
  'Use only Latin letters, digits and . _ + @ -': '영문, 숫자, . _ + @ - 만 사용할 수 있어요',
  'Reset code': '재설정 코드',
  Name: '이름',
  'E-mail (optional)': '이메일(선택)',
  'Forgot your password?': '비밀번호를 잊으셨나요?',
  'An administrator can give you a reset code, which works once and expires in an hour. A reset logs you out everywhere, revokes your API keys, and removes the login methods that were added in the last 30 days, except the address that received the code.':
    '관리자에게 재설정 코드를 받을 수 있어요. 코드는 1시간 동안 한 번만 사용할 수 있어요. 재설정하면 모든 기기에서 로그아웃되고 API 키가 해제되며, 최근 30일 안에 추가한 로그인 방법은 코드를 받은 연락처만 남고 삭제돼요.',
  'Send a code to my e-mail address or phone': '이메일 또는 문자로 코드 받기',
  'Log in instead': '로그인하기',
  'New password': '새 비밀번호',
  Password: '비밀번호',
  'Sign up': '가입하기',
  'Reset password': '비밀번호 재설정',
  'You are logged in as {0}.': '{0} 님으로 로그인되어 있어요.',
  loggedIn: ['You are logged in.', '로그인되어 있어요.'],
  'What should we call you?': '어떻게 불러 드릴까요?',
  'Other people will see this name. You can change it on your account page.':
    '다른 사람에게 보이는 이름이에요. ‘내 계정’에서 언제든 바꿀 수 있어요.',
  'Not now': '나중에 하기',
  nameNotPublic: [
    'Enter a name that does not contain a phone number or an e-mail address.',
    '전화번호나 이메일 주소가 들어가지 않은 이름을 입력해 주세요.',
  ],
  cookiesLost: [
    'Your login was correct, but the browser did not keep the session. Allow cookies for this site. If they are allowed, ask the operator to check ISSUER, COOKIE_DOMAIN and TRUSTED_PROXIES.',
    '로그인 정보는 맞지만 브라우저가 세션을 저장하지 않았어요. 이 사이트의 쿠키를 허용해 주세요. 이미 허용했다면 운영자에게 ISSUER, COOKIE_DOMAIN, TRUSTED_PROXIES 설정 확인을 요청해 주세요.',
  ],
  signUpFailed: [
    'Could not sign you up. Try a username that is not an e-mail address or a phone number.',
    '가입하지 못했어요. 이메일 주소나 전화번호가 아닌 아이디로 다시 시도해 주세요.',
  ],
  'Verify your e-mail address': '이메일 주소 인증',
  'You need a verified address to reset your password. You can also verify it later on your account page.':
    '비밀번호를 재설정하려면 인증된 연락처가 필요해요. 나중에 ‘내 계정’에서 인증할 수도 있어요.',
  Verify: '인증하기',
  passwordReset: [
    'Your password has been reset. Log in, and check the login methods on your account page.',
    '비밀번호를 재설정했어요. 로그인한 뒤 ‘내 계정’에서 로그인 방법을 확인해 주세요.',
  ],
  resetCodeSent: [
    'If your account has a verified address, we have sent a code to it.',
    '인증된 연락처가 있다면 코드를 보내 드렸어요.',
  ],
  'Code sent to {0}': '{0}에 보낸 코드',
  passwordHint: [
    'Use at least {0} characters. A few unrelated words work well.',
    '{0}자 이상 입력해 주세요. 서로 관련 없는 단어를 조합하면 좋아요.',
  ],
  'You have been invited. Create your account.': '초대를 받으셨어요. 계정을 만들어 주세요.',
  'Log in to continue to {0}.': '로그인하면 {0} 페이지로 이동해요.',
  loop: [
    'The login worked, but the app did not receive the session. Ask the operator to check ISSUER, COOKIE_DOMAIN and TRUSTED_PROXIES.',
    '로그인은 되었지만 앱에 세션이 전달되지 않았어요. 운영자에게 ISSUER, COOKIE_DOMAIN, TRUSTED_PROXIES 설정 확인을 요청해 주세요.',
  ],
  nextRejected: [
    'A login here is not valid for the page that sent you, so you will not return to it. If you expected to, ask the operator to check COOKIE_DOMAIN.',
    '여기서 로그인해도 요청한 페이지에는 적용되지 않아 그 페이지로 돌아가지 않아요. 돌아가야 한다면 운영자에게 COOKIE_DOMAIN 설정 확인을 요청해 주세요.',
  ],
  'Could not log you in. Try again.': '로그인하지 못했어요. 다시 시도해 주세요.',
};

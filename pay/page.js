'use strict';

const accountsMax = 500; // on the page
const waitingMax = 100; // open payments on the page
const monthsMax = 120; // to choose from
const feedMax = 200; // events on the page
const silenceMax = 45_000; // ms; a live stream says something every 15 s
const retryMax = 30_000; // ms
const answerMax = 15_000; // ms until a request counts as lost
const sendTries = 4;

let me = '';
let signedIn = ''; // who the gateway's session says it is; '' in development mode
let seesAll = true,
  movesAll = true; // whether the caller sees and moves what is not his; in development mode anybody does
const accounts = new Map(); // id → account
let position = ''; // of the stream
let retryAfter = 1_000; // ms
let loaded = false;
let suggested = false; // whether the first account of the caller's own was put into the form
let stale = new Set(); // ids of accounts to fetch again

const newKey = () =>
  crypto.randomUUID?.() ??
  Array.from(crypto.getRandomValues(new Uint8Array(16)), (b) =>
    b.toString(16).padStart(2, '0'),
  ).join('');

// ---- Language: what the page says in English and Korean; amounts and dates are as the browser's language has them -----

const words = {
  tagline: ['Send money to your neighbors.', '이웃에게 간편하게 송금하세요.'],
  name: ['Your name', '이름'],
  comeIn: ['Continue', '시작하기'],
  nameHint: [
    'Use letters, digits, dots, hyphens and underscores. This is development mode, so anyone can use any name without a password.',
    '영문, 숫자, 마침표, 하이픈, 밑줄을 쓸 수 있어요. 개발 모드에서는 비밀번호 없이 누구나 어떤 이름이든 쓸 수 있어요.',
  ],
  needToken: [
    'You need to log in. Open this page through the gateway.',
    '로그인이 필요해요. 게이트웨이를 통해 접속해 주세요.',
  ],
  leave: ['Switch user', '사용자 바꾸기'],
  startPage: ['Home', '홈'],
  live: ['live', '연결됨'],
  cut: ['not connected', '연결 끊김'],
  transfer: ['Transfer', '송금'],
  spend: ['available in {0}', '{0}의 출금 가능 금액'],
  from: ['From', '보내는 계좌'],
  to: ['To', '받는 사람'],
  toHint: ['Account ID, or a user such as @junho', '계좌 ID 또는 사용자(예: @junho)'],
  amount: ['Amount', '금액'],
  currency: ['Currency', '통화'],
  memo: ['Memo', '메모'],
  reference: ['Reference', '참조 번호'],
  referenceHint: ['Order or item number, such as item-7', '주문·상품 번호(예: item-7)'],
  hold: [
    'Hold the amount for the receiver to capture later',
    '금액을 보류해 두고 받는 사람이 나중에 받기',
  ],
  escrow: [
    'Use escrow: hold the amount until I confirm receipt',
    '안전결제: 구매를 확정할 때까지 금액 보류하기',
  ],
  send: ['Send', '보내기'],
  sent: ['Sent {0} to {1}.', '{1}에게 {0} 송금을 완료했어요.'],
  heldFor: ['{0} is on hold for {1}.', '{1}에게 보낼 금액({0})을 보류했어요.'],
  keptFor: ['{0} is waiting for {1} to claim it.', '{1} 님이 받을 때까지 금액({0})을 보관해요.'],
  goesTo: ['You are paying {0} ({1}).', '{0} 님에게 보내요({1}).'],
  noAccount: [
    '{0} has no account yet. Check the name.',
    '{0} 님은 아직 계좌가 없어요. 이름을 확인해 주세요.',
  ],
  keep: ['Send it for {0} to claim later', '{0} 님이 나중에 받도록 보내기'],
  whole: ['Enter the {0} amount without decimals.', '{0} 금액은 소수점 없이 입력해 주세요.'],
  decimals: [
    'Enter the {0} amount with at most {1} decimal places, such as {2}.',
    '{0} 금액은 소수점 아래 {1}자리까지 입력할 수 있어요. 예: {2}',
  ],
  waiting: ['Pending payments', '진행 중인 결제'],
  until: ['Expires {0}', '{0} 만료'],
  newest: ['Showing the latest {0}', '최근 {0}건'],
  confirm: ['Confirm receipt', '구매 확정'],
  giveBack: ['Return to payer', '돌려주기'],
  capture: ['Capture', '받기'],
  void: ['Void', '결제 취소'],
  claim: ['Claim', '받기'],
  takeBack: ['Cancel transfer', '송금 취소'],
  refund: ['Refund', '환불'],
  refundAmount: ['Refund amount ({0})', '환불 금액({0})'],
  cancel: ['Cancel', '취소'],
  refunded: ['Refunded {0}.', '{0} 환불을 완료했어요.'],
  allRefunded: ['This payment is already fully refunded.', '이미 전액 환불한 결제예요.'],
  accounts: ['Accounts', '계좌'],
  yourAccounts: ['Your accounts', '내 계좌'],
  firstOnes: ['first {0} shown', '처음 {0}개'],
  yoursFirst: ['yours first', '내 계좌 먼저'],
  yours: ['yours', '내 계좌'],
  bankShort: ['bank', '은행'],
  closed: ['closed', '해지됨'],
  held: ['{0} held', '{0} 보류 중'],
  payFrom: ['Pay from this account', '이 계좌에서 보내기'],
  notYours: ['Only the owner can pay from this account', '계좌 소유자만 보낼 수 있어요'],
  noAccounts: [
    'There are no accounts yet. Open one below. To add money, open a company bank account and send from it to a wallet.',
    '아직 계좌가 없어요. 아래에서 만들어 보세요. 회사 은행 계좌를 만들어 지갑으로 송금하면 충전할 수 있어요.',
  ],
  noneOfYours: [
    'You have no accounts yet. Open one below to receive payments.',
    '아직 계좌가 없어요. 아래에서 계좌를 만들면 송금을 받을 수 있어요.',
  ],
  openAccount: ['Open an account', '계좌 만들기'],
  id: ['Account ID', '계좌 ID'],
  idHint: ['Leave empty to get paid by name', '비워 두면 내 이름으로 받아요'],
  kind: ['Type', '종류'],
  wallet: ['Wallet', '지갑'],
  bank: ['Company bank account', '회사 은행 계좌'],
  open: ['Open', '만들기'],
  statement: ['Statement', '거래 내역'],
  csv: ['Save as CSV', 'CSV로 저장'],
  account: ['Account', '계좌'],
  month: ['Month', '월'],
  ends: ['Opening balance {0}, closing balance {1}', '월초 잔액 {0}, 월말 잔액 {1}'],
  endsNow: ['Opening balance {0}, current balance {1}', '월초 잔액 {0}, 현재 잔액 {1}'],
  noLines: ['No transactions in this month.', '해당 월의 거래 내역이 없어요.'],
  more: ['Show more', '더 보기'],
  balance: ['Balance {0}', '잔액 {0}'],
  paidBy: [' from {0}', ' · 보낸 사람 {0}'],
  paidTo: [' to {0}', ' · 받는 사람 {0}'],
  feed: ['Live activity', '실시간 내역'],
  feedHint: ['all events, newest first', '전체 내역, 최신순'],
  yourFeed: ['your events, newest first', '내 내역, 최신순'],
  noEvents: ['No activity since you opened this page.', '아직 새로운 내역이 없어요.'],
  find: ['Find payments by reference', '참조 번호로 결제 찾기'],
  none: ['No payments found.', '검색 결과가 없어요.'],
  notYourAccount: ['You can pay only from your own accounts.', '내 계좌에서만 보낼 수 있어요.'],
  noAnswer: [
    'The service is not responding. Try again. The request will not be processed twice.',
    '서비스가 응답하지 않아요. 다시 시도해 주세요. 중복으로 처리되지 않아요.',
  ],
  'transfer.posted': ['Transfer', '송금'],
  'transfer.held': ['Held', '보류'],
  'transfer.claimable': ['Claimable', '수령 대기'],
  'transfer.captured': ['Captured', '지급'],
  'transfer.voided': ['Voided', '취소'],
  'transfer.refunded': ['Refunded', '환불'],
  'transfer.claimed': ['Claimed', '수령'],
  'transfer.returned': ['Returned', '반환'],
  'transfer.expired': ['Expired', '만료'],
  'transfer.failed': ['Failed', '실패'],
  'transfer.settling': ['Processing', '처리 중'],
  'account.opened': ['Account opened', '계좌 개설'],
  'account.changed': ['Account updated', '계좌 변경'],
};
const t = translator(words);

// What the service refuses it says in English, in detail; these are for readers of Korean.
const refusals = {
  'insufficient-funds': '잔액이 부족해요.',
  'account-unknown': '계좌를 찾을 수 없어요.',
  'account-closed': '해지된 계좌예요.',
  'account-exists': '이미 있는 계좌예요.',
  'limit-exceeded': '계좌의 송금 한도를 초과했어요.',
  forbidden: '권한이 없어요.',
  'currency-mismatch': '계좌의 통화와 일치하지 않아요.',
  'not-pending': '이미 처리된 결제예요.',
  'hold-expired': '기한이 지났어요.',
  'amount-exceeds': '남은 금액을 초과했어요.',
};

const date = new Intl.DateTimeFormat(locale, { dateStyle: 'medium', timeStyle: 'short' });
const clock = new Intl.DateTimeFormat(locale, {
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
});
const accountDate = new Intl.DateTimeFormat(locale, {
  month: 'short',
  day: 'numeric',
  hour: 'numeric',
  minute: '2-digit',
  timeZone: 'UTC',
}); // of what atAccount returns
const monthName = new Intl.DateTimeFormat(locale, {
  year: 'numeric',
  month: 'long',
  timeZone: 'UTC',
});

fillMarkup(t);

// ---- Money: the API counts minor units in strings; people read decimals -------------------------------------------

// digitsOf is how many decimals ISO 4217 gives a currency.
const noDigits = 'BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX VND VUV XAF XOF XPF';
const threeDigits = 'BHD IQD JOD KWD LYD OMR TND';
const digitsOf = (currency) =>
  noDigits.includes(currency) ? 0 : threeDigits.includes(currency) ? 3 : 2;

// decimal writes minor units as a number with a point.
function decimal({ amount, currency }) {
  const digits = digitsOf(currency),
    all = amount.replace('-', '').padStart(digits + 1, '0');
  return (
    (amount.startsWith('-') ? '-' : '') +
    all.slice(0, all.length - digits) +
    (digits ? '.' + all.slice(-digits) : '')
  );
}

function formatMoney(money, signDisplay = 'auto') {
  const digits = digitsOf(money.currency);
  return new Intl.NumberFormat(locale, {
    style: 'currency',
    currency: money.currency,
    minimumFractionDigits: digits,
    maximumFractionDigits: digits,
    signDisplay,
  }).format(decimal(money));
}

// How people write numbers: 1250.5, 1,250.50, 1 250.50; or 1250,5, 1.250,50, 1 250,50.
const pointed = /^(\d+|[1-9]\d{0,2}(?:,\d{3})+|[1-9]\d{0,2}(?:\s\d{3})+)(?:\.(\d+))?$/;
const commaed = /^(\d+|[1-9]\d{0,2}(?:\.\d{3})+|[1-9]\d{0,2}(?:\s\d{3})+),(\d+)$/;

// minorUnits turns what people write into what the API counts; null if it is no amount of the currency, or may be two: 1,250 KWD.
function minorUnits(text, currency) {
  const digits = digitsOf(currency);
  const narrow = text
    .trim()
    .replace(/[０-９．，]/g, (c) => String.fromCharCode(c.charCodeAt(0) - 0xfee0)); // as East Asian keyboards have them
  const read = [pointed, commaed]
    .map((form) => form.exec(narrow))
    .filter((match) => match && (match[2] ?? '').length <= digits);
  if (read.length !== 1) return null;
  const [, whole, decimals = ''] = read[0];
  return (whole.replace(/\D/g, '') + decimals.padEnd(digits, '0')).replace(/^0+(?=\d)/, '');
}

// ---- The API -------------------------------------------------------------------------------------------------------

// request answers the JSON, or throws an error with what the problem says.
async function request(method, path, json, key) {
  const headers = { 'X-User': me };
  if (key) headers['Idempotency-Key'] = key;
  const response = await sendRequest(method, path, { json, headers, timeout: answerMax });
  if (!response.ok) {
    const error = await problemOf(response);
    if (ko && refusals[error.code]) error.message = refusals[error.code];
    throw error;
  }
  if (response.headers.get('Content-Type')?.startsWith('text/csv')) return response.blob();
  return response.json().catch(() => ({}));
}

// change sends a POST until its outcome is certain: the same key makes sure that it is done once.
async function change(path, body, key) {
  for (let n = 1; ; n++) {
    try {
      return await request('POST', path + '?wait=10s', body, key);
    } catch (error) {
      const open = error.status === undefined || error.retryable;
      if (!open || n === sendTries)
        throw error.status === undefined ? new Error(t('noAnswer')) : error;
      await sleep(400 * 2 ** n);
    }
  }
}

async function loadAccounts() {
  let next = '';
  do {
    const page = await request('GET', 'accounts?limit=500&cursor=' + encodeURIComponent(next));
    for (const a of page.items) keep(a);
    next = page.next ?? '';
  } while (next && accounts.size < accountsMax);
  loaded = true;
  render();
  loadWaiting();
  loadPast();
}

// startAnew is for another history than the one that this page followed.
function startAnew() {
  accounts.clear();
  entriesOf = '';
  loadAccounts().catch(() => {});
}

// keep takes an account over, unless a later state of it is there, or it is of the ledger itself.
function keep(a) {
  const before = accounts.get(a.id);
  if (
    a.id.startsWith('@') ||
    before?.version > a.version ||
    (!before && accounts.size >= accountsMax)
  )
    return;
  accounts.set(a.id, a);
}

// refresh fetches accounts that an event was about, all of one moment together.
function refresh(ids) {
  if (ids.length > 0 && stale.size === 0) setTimeout(fetchStale, 60);
  for (const id of ids) if (id && !id.startsWith('@')) stale.add(id);
}

async function fetchStale() {
  const ids = [...stale];
  stale = new Set();
  try {
    if (ids.length > 20) return await loadAccounts();
    const unseen = (error) => {
      if (error.status === undefined || error.retryable) throw error;
    }; // a refusal is for good: the account is another's
    const fresh = await Promise.all(
      ids.map((id) => request('GET', 'accounts/' + encodeURIComponent(id)).catch(unseen)),
    );
    for (const a of fresh) if (a) keep(a);
    render();
    if (ids.includes($('past-account').value)) loadPast();
  } catch {
    setTimeout(() => refresh(ids), retryAfter);
  }
}

// ---- The stream ----------------------------------------------------------------------------------------------------

async function follow() {
  for (let failures = 0; ; failures++) {
    try {
      await readStream(() => {
        failures = -1;
      });
    } catch (error) {
      if (error.status === 401 && signedIn) return logIn(); // the session has ended; anything else is tried again
    }
    setConnection(false);
    await sleep(
      Math.min(retryAfter * 2 ** Math.min(Math.max(failures, 0), 6), retryMax) *
        (0.5 + Math.random()),
    );
  }
}

async function readStream(opened) {
  const gone = new AbortController();
  let silence = setTimeout(() => gone.abort(), silenceMax);
  try {
    const headers = { 'X-User': me, Accept: 'text/event-stream' };
    if (position) headers['Last-Event-ID'] = position;
    const answer = await fetch('events', { headers, cache: 'no-store', signal: gone.signal });
    if (!answer.ok) throw await problemOf(answer);
    opened();
    setConnection(true);
    await loadAccounts();
    const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
    const feed = eventParser();
    while (true) {
      const { done, value } = await reader.read();
      if (done) return;
      clearTimeout(silence);
      silence = setTimeout(() => gone.abort(), silenceMax);
      feed(value);
    }
  } finally {
    clearTimeout(silence);
    gone.abort();
  }
}

// eventParser takes a stream's text in pieces.
function eventParser() {
  let rest = '',
    name = '',
    data = '',
    id;
  return (text) => {
    const lines = (rest + text).split('\n');
    rest = lines.pop();
    for (const line of lines) {
      const at = line.indexOf(': ');
      const value = line.slice(at + 2);
      if (line === '') {
        if (id !== undefined) position = id;
        if (data && name === 'reset') startAnew();
        else if (data && name === '') happened(JSON.parse(data));
        name = data = '';
        id = undefined;
      } else if (line.startsWith('id: ')) id = value;
      else if (line.startsWith('event: ')) name = value;
      else if (line.startsWith('data: ')) data += value;
      else if (line.startsWith('retry: ')) retryAfter = Number(value) || retryAfter;
    }
  };
}

function setConnection(live) {
  $('connection').textContent = t(live ? 'live' : 'cut');
  $('connection').className = live ? 'live' : '';
}

// ---- Events --------------------------------------------------------------------------------------------------------

function happened(event) {
  const type = event.type.replace('dongne.pay.', '');
  const touched = event.data.legs && [
    ...event.data.legs.map((l) => l.account),
    ...(parties.get(event.data.parent) ?? []),
  ];
  refresh(touched ? touched.filter((id) => seesAll || accounts.has(id)) : [event.subject]);
  if (type.startsWith('portion.')) return; // another shard's part of a transfer that is told by itself
  if (event.data.legs && !event.data.parent)
    parties.set(
      event.data.id,
      event.data.legs.map((l) => l.account),
    );
  if (event.data.parent) done(event.data.parent);
  if (event.data.parent || type === 'transfer.held' || type === 'transfer.claimable') loadWaiting();
  $('no-events').hidden = true;
  $('feed').prepend(eventNode(type, event));
  while ($('feed').children.length > feedMax) {
    parties.delete($('feed').lastChild.dataset.id);
    $('feed').lastChild.remove();
  }
}

const parties = new Map(); // id of a transfer on the page → its accounts

// done takes the buttons of a transfer away once something was done with it.
function done(id) {
  for (const node of document.querySelectorAll('.events li'))
    if (node.dataset.id === id) node.querySelector('.todo')?.remove();
}

// nameOf shows the account that people pay by a person's name as that person.
const nameOf = (account) => account.replace(/^acct_(.+):[A-Z]{3}$/, '@$1');

// optionOf is an account to choose: a person may have one in each currency.
const optionOf = (a) => [a.id, nameOf(a.id) === a.id ? a.id : `${nameOf(a.id)} · ${a.currency}`];

// phrase fills a text with names, which stand out.
function phrase(key, names) {
  const [before, after] = words[key][ko ? 1 : 0].split('{0}');
  return [before, make('b', { textContent: names }), after];
}

function eventNode(type, event, when = clock) {
  const data = event.data,
    open = type === 'transfer.held' || type === 'transfer.claimable',
    what = make(
      'p',
      { className: 'what' },
      make('b', { textContent: words[type] ? t(type) : type }),
    );
  if (data.legs) {
    what.append(` ${formatMoney((open && data.remaining) || data.amount)}`);
    const names = (sign) =>
      data.legs
        .filter((l) => l.amount.amount.startsWith('-') === sign && !l.account.startsWith('@'))
        .map((l) => nameOf(l.account))
        .join(', ');
    if (names(true)) what.append(...phrase('paidBy', names(true)));
    const to = data.recipient ? '@' + data.recipient : names(false);
    if (to) what.append(...phrase('paidTo', to));
  } else {
    what.append(' ', make('b', { textContent: data.id }), ` (${data.currency})`);
  }
  const node = make(
    'li',
    {},
    what,
    make('time', { dateTime: event.time, textContent: when.format(new Date(event.time)) }),
    memoNode(data),
    open &&
      data.expires_at &&
      make('p', {
        className: 'memo until',
        textContent: t('until', date.format(new Date(data.expires_at))),
      }),
    open && todoNode(data),
  );
  node.dataset.id = data.id;
  return node;
}

const memoNode = ({ memo, reference }) =>
  (memo || reference) &&
  make('p', { className: 'memo', textContent: [memo, reference].filter(Boolean).join(' · ') });

// has says whether the caller decides for who pays a transfer, or for who receives it.
const has = (data, pays) =>
  movesAll ||
  data.legs.some(
    (l) => l.amount.amount.startsWith('-') === pays && accounts.get(l.account)?.owner === me,
  );

// pressable is a button whose work is done under one key, until that is refused for good.
function pressable(label, said, work) {
  const b = make('button', { type: 'button', textContent: label });
  let key = newKey();
  b.onclick = async () => {
    b.disabled = true;
    said.textContent = '';
    try {
      await work(key);
    } catch (error) {
      said.textContent = error.message;
      b.disabled = false;
      if (error.status !== undefined && !error.retryable) key = newKey();
    }
  };
  return b;
}

// todoNode offers what the caller can do with money that is held or kept, if anything: an escrow is captured by who pays it.
function todoNode(data) {
  const said = make('span', { className: 'hint', role: 'status' });
  const does = (label, path) =>
    pressable(t(label), said, (key) => change(`transfers/${data.id}/${path}`, {}, key));
  const buttons =
    data.kind === 'claimable'
      ? [
          data.recipient === me && pressable(t('claim'), said, (key) => claim(data, key)),
          has(data, true) && does('takeBack', 'void'),
        ]
      : [
          has(data, Boolean(data.escrow)) && does(data.escrow ? 'confirm' : 'capture', 'capture'),
          has(data, false) && does(data.escrow ? 'giveBack' : 'void', 'void'),
        ];
  return buttons.some(Boolean) && make('div', { className: 'todo' }, ...buttons, said);
}

// claim takes what is kept for the caller into his account, which is opened if there is none.
async function claim(data, key) {
  const fits = (a) =>
    a?.owner === me && a.currency === data.amount.currency && a.kind === 'liability' && !a.closed;
  const account =
    [accounts.get($('from').value), ...accounts.values()].find(fits) ??
    (await change('accounts', { user: me, currency: data.amount.currency }, key + '-account'));
  await change(`transfers/${data.id}/claim`, { account: account.id }, key);
  refresh([account.id]);
}

// refundNode gives back what was received, or a part of it; what was already given back is asked for first.
function refundNode(id) {
  const said = make('span', { className: 'hint', role: 'status' }),
    box = make('div', { className: 'todo' });
  const ask = pressable(t('refund'), said, async () => {
    let paid = await request('GET', 'transfers/' + id);
    if (paid.parent) paid = await request('GET', 'transfers/' + paid.parent);
    const { currency } = paid.amount,
      rest = BigInt((paid.captured ?? paid.amount).amount) - BigInt(paid.refunded?.amount ?? 0);
    if (rest <= 0n) {
      said.textContent = t('allRefunded');
      return;
    }
    const amount = make('input', {
      required: true,
      inputMode: 'decimal',
      autocomplete: 'off',
      value: decimal({ amount: String(rest), currency }),
    });
    const end = () => {
      form.remove();
      ask.hidden = ask.disabled = false;
      ask.focus();
    };
    const give = make('button', { textContent: t('refund') });
    const form = make(
      'form',
      {},
      make('label', {}, t('refundAmount', currency), amount),
      give,
      make('button', { type: 'button', textContent: t('cancel'), onclick: end }),
    );
    let key = newKey();
    form.oninput = () => {
      key = newKey();
      said.textContent = '';
    };
    form.onsubmit = async (e) => {
      e.preventDefault();
      const units = minorUnits(amount.value, currency);
      if (units === null) {
        said.textContent = amountHint(currency);
        return amount.focus();
      }
      give.disabled = true;
      try {
        const made = await change(
          `transfers/${paid.id}/refund`,
          { amount: { amount: units, currency } },
          key,
        );
        end();
        said.textContent = t('refunded', formatMoney(made.amount));
      } catch (error) {
        said.textContent = error.message;
        if (error.status !== undefined && !error.retryable) key = newKey();
      }
      give.disabled = false;
    };
    ask.hidden = true;
    box.prepend(form);
    amount.select();
  });
  box.append(ask, said);
  return box;
}

// ---- What is open, and what was --------------------------------------------------------------------------------------

// single makes work that is asked for while it is done be done once more behind it, not beside it.
function single(work, said) {
  let running = false,
    again = false;
  return async () => {
    again = true;
    if (running) return;
    running = true;
    while (again) {
      again = false;
      try {
        await work();
      } catch (error) {
        said.textContent = error.message;
      }
    }
    running = false;
  };
}

// showList leaves the nodes alone that stay, with their focus and what is typed in them.
function showList(list, wanted, keyOf, nodeOf) {
  const there = new Map([...list.children].map((node) => [node.dataset.key, node]));
  const nodes = wanted.map((item) => {
    const key = keyOf(item),
      node = there.get(key) ?? nodeOf(item);
    node.dataset.key = key;
    return node;
  });
  for (const node of there.values()) if (!nodes.includes(node)) node.remove();
  nodes.forEach((node, i) => {
    if (list.children[i] !== node) list.insertBefore(node, list.children[i] ?? null);
  });
}

const loadWaiting = single(async () => {
  const found = [];
  let more = false;
  for (const status of ['claimable', 'held']) {
    let next = '';
    do {
      const page = await request(
        'GET',
        `transfers?status=${status}&limit=${waitingMax}&cursor=${encodeURIComponent(next)}`,
      );
      found.push(...page.items);
      next = page.next ?? '';
    } while (next && found.length < waitingMax);
    more ||= next !== '';
  }
  for (const data of found)
    parties.set(
      data.id,
      data.legs.map((l) => l.account),
    ); // what ends it may not say whose it was
  showList(
    $('waiting'),
    found,
    (data) => data.id + ' ' + data.remaining?.amount,
    (data) => eventNode('transfer.' + data.status, { data, time: data.created_at }, date),
  );
  $('waiting-said').textContent = more ? t('newest', found.length) : '';
  $('waiting-part').hidden = found.length === 0;
}, $('waiting-said'));

// shiftOf is by how many ms an account's days begin before those of UTC; atAccount a date whose fields in UTC are the account's.
function shiftOf({ utc_offset: offset = '+00:00' }) {
  const [hours, minutes] = offset.slice(1).split(':').map(Number);
  return (offset.startsWith('-') ? -1 : 1) * (hours * 60 + minutes) * 60_000;
}
const atAccount = (account, time) => new Date(new Date(time).getTime() + shiftOf(account));

// monthsOf lists the months of an account, the newest first.
function monthsOf(account) {
  const now = atAccount(account, Date.now()),
    first = atAccount(account, account.created_at ?? Date.now());
  const count =
    (now.getUTCFullYear() - first.getUTCFullYear()) * 12 + now.getUTCMonth() - first.getUTCMonth();
  return Array.from(
    { length: Math.min(Math.max(count, 0) + 1, monthsMax) },
    (_, i) => new Date(Date.UTC(now.getUTCFullYear(), now.getUTCMonth() - i, 1)),
  );
}

// setOptions changes a list to choose from only if it is another one.
function setOptions(select, options) {
  const chosen = select.value;
  if (
    JSON.stringify(options) ===
    JSON.stringify([...select.options].map((o) => [o.value, o.textContent]))
  )
    return;
  select.replaceChildren(
    ...options.map(([value, textContent]) => make('option', { value, textContent })),
  );
  if (options.some(([value]) => value === chosen)) select.value = chosen;
}

// monthQuery is the chosen month as the API has it: by the days of the account.
function monthQuery(account) {
  const [year, month] = $('past-month').value.split('-').map(Number),
    offset = account.utc_offset ?? 'Z';
  const begin = (m) => new Date(Date.UTC(year, m, 1)).toISOString().slice(0, 19) + offset;
  return new URLSearchParams({ from: begin(month - 1), to: begin(month) });
}

let entries = [],
  entriesOf = '',
  entriesNext = '',
  wantsMore = false; // of the statement that is shown

const loadPast = single(async () => {
  const account = accounts.get($('past-account').value);
  if (!account) return;
  setOptions(
    $('past-month'),
    monthsOf(account).map((m) => [m.toISOString().slice(0, 7), monthName.format(m)]),
  );
  const query = monthQuery(account),
    of = account.id + ' ' + query;
  const more = wantsMore && of === entriesOf;
  wantsMore = false;
  const page = await request(
    'GET',
    `accounts/${encodeURIComponent(account.id)}/entries?order=newest&limit=100&${query}${more ? '&cursor=' + encodeURIComponent(entriesNext) : ''}`,
  );
  const joins =
    of === entriesOf &&
    entries.length > 0 &&
    page.items.length > 0 &&
    (more || page.items.at(-1).entry <= entries[0].entry + 1);
  if (of !== entriesOf) $('past').replaceChildren();
  if (more || !joins) entriesNext = page.next ?? '';
  entries = joins
    ? [...new Map([...entries, ...page.items].map((e) => [e.entry, e])).values()].sort(
        (a, b) => b.entry - a.entry,
      )
    : page.items;
  entriesOf = of;
  showList(
    $('past'),
    entries,
    (e) => String(e.entry),
    (e) => entryNode(account, e),
  );
  const money = (amount) => formatMoney({ amount, currency: account.currency });
  $('past-ends').textContent = t(
    $('past-month').selectedIndex === 0 ? 'endsNow' : 'ends',
    money(page.range.opening),
    money(page.range.closing),
  );
  $('past-said').textContent = entries.length ? '' : t('noLines');
  $('past-more').hidden = !entriesNext;
}, $('past-said'));

const became = {
  capture: 'captured',
  void: 'voided',
  refund: 'refunded',
  claimable: 'claimable',
  claim: 'claimed',
  return: 'returned',
  expire: 'expired',
  portion: 'settling',
  abort: 'failed',
};

function entryNode(account, entry) {
  const { currency } = account,
    received = entry.amount.startsWith('-') === (account.kind === 'asset');
  const others =
    (entry.counterparties ?? [])
      .filter((id) => !id.startsWith('@'))
      .map(nameOf)
      .join(', ') ||
    (entry.recipient && '@' + entry.recipient);
  const refunds =
    received &&
    ['transfer', 'capture', 'claim'].includes(entry.kind) &&
    (movesAll || account.owner === me);
  return make(
    'li',
    {},
    make(
      'p',
      { className: 'what' },
      make('b', { textContent: t('transfer.' + (became[entry.kind] ?? 'posted')) }),
      ...(others ? phrase(received ? 'paidBy' : 'paidTo', others) : []),
    ),
    make('span', {
      className: 'sum',
      textContent: formatMoney({ amount: entry.amount, currency }, 'exceptZero'),
    }),
    make('time', {
      dateTime: entry.time,
      textContent: accountDate.format(atAccount(account, entry.time)),
    }),
    make('small', { textContent: t('balance', formatMoney({ amount: entry.balance, currency })) }),
    memoNode(entry),
    refunds && refundNode(entry.transfer),
  );
}

$('past-account').onchange = $('past-month').onchange = () => loadPast();
$('past-more').onclick = () => {
  wantsMore = true;
  loadPast();
};
$('csv').onclick = async () => {
  const account = accounts.get($('past-account').value);
  $('past-said').textContent = '';
  try {
    const table = await request(
      'GET',
      `accounts/${encodeURIComponent(account.id)}/entries?format=spreadsheet&${monthQuery(account)}`,
    );
    const link = make('a', {
      href: URL.createObjectURL(table),
      download: `${account.id.replace(/[^\w.-]/g, '_')}-${$('past-month').value}.csv`,
    });
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
  } catch (error) {
    $('past-said').textContent = error.message;
  }
};

// ---- Accounts ------------------------------------------------------------------------------------------------------

function render() {
  const list = [...accounts.values()].sort(
    (a, b) => (b.owner === me) - (a.owner === me) || a.id.localeCompare(b.id),
  );
  const focused = document.activeElement?.closest('#accounts button')?.dataset.id;
  const own =
    !suggested &&
    !$('from').value &&
    list.find((a) => a.owner === me && a.kind === 'liability' && !a.closed);
  if (own) {
    suggested = true;
    choose(own);
  }
  $('accounts').replaceChildren(...list.map(accountNode));
  $('account-ids').replaceChildren(...list.map((a) => make('option', { value: a.id })));
  $('no-accounts').hidden = !loaded || list.length > 0;
  $('accounts-hint').textContent =
    list.length >= accountsMax
      ? t('firstOnes', accountsMax)
      : list.some((a) => a.owner !== me)
        ? t('yoursFirst')
        : '';
  setOptions($('past-account'), list.map(optionOf));
  $('past-part').hidden = list.length === 0;
  const from = accounts.get($('from').value);
  $('spend').hidden = !from;
  if (from) {
    $('spend').firstChild.textContent = formatMoney(from.available);
    $('spend').lastChild.textContent = t('spend', nameOf(from.id));
  }
  if (loaded && list.length === 0) $('open-part').open = true;
  if (focused)
    [...$('accounts').querySelectorAll('button')].find((b) => b.dataset.id === focused)?.focus();
}

function accountNode(a) {
  const facts = [
    a.kind === 'asset' && t('bankShort'),
    a.owner === me ? t('yours') : a.owner,
    a.closed && t('closed'),
  ]
    .filter(Boolean)
    .join(' · ');
  const held = a.held.amount !== '0' && t('held', formatMoney(a.held));
  const pays = movesAll || a.owner === me;
  const button = make(
    'button',
    { type: 'button', disabled: !pays, title: t(pays ? 'payFrom' : 'notYours') },
    make('span', { className: 'account-id', textContent: a.id }),
    make('span', { className: 'sum', textContent: formatMoney(a.available) }),
    make('small', { textContent: facts }),
    make('small', { textContent: held || '' }),
  );
  button.dataset.id = a.id;
  button.setAttribute('aria-pressed', String($('from').value === a.id));
  button.onclick = () => {
    choose(a);
    renew();
    render();
    loadPast();
    $('to').focus();
  };
  return make('li', {}, button);
}

// choose makes an account that which pays, and whose statement is shown.
function choose(account) {
  $('from').value = account.id;
  $('currency').value = account.currency;
  setOptions($('past-account'), [optionOf(account)]); // render adds the others
}

// ---- Forms: a key stands for what a form says, until that changes or is answered ------------------------------------

let openKey = newKey(),
  transferKey = newKey();

function renew() {
  transferKey = newKey();
  $('transfer-error').textContent = '';
  $('transfer-said').textContent = '';
  $('keep').hidden = true;
}

const amountHint = (currency) =>
  digitsOf(currency)
    ? t('decimals', currency, digitsOf(currency), (1250.5).toFixed(digitsOf(currency)))
    : t('whole', currency);

$('open').oninput = () => {
  openKey = newKey();
  $('open-error').textContent = '';
};
$('open').onsubmit = async (e) => {
  e.preventDefault();
  $('open-error').textContent = '';
  const id = $('open-id').value.trim();
  try {
    const made = await change(
      'accounts',
      {
        ...(id ? { id } : $('open-kind').value === 'liability' && { user: me }),
        currency: $('open-currency').value,
        kind: $('open-kind').value,
        overdraft: false,
      },
      openKey,
    );
    $('open').reset();
    openKey = newKey();
    refresh([made.id]);
  } catch (error) {
    $('open-error').textContent = error.message;
    if (error.status !== undefined && !error.retryable) openKey = newKey(); // a refusal is final for its key
  }
};

$('transfer').oninput = () => {
  renew();
  render();
};
$('from').onchange = () => {
  $('currency').value = accounts.get($('from').value)?.currency ?? $('currency').value;
};
$('transfer').onsubmit = (e) => {
  e.preventDefault();
  send(false);
};
$('keep').onclick = () => send(true);

// Before anything is sent, the form says who gets it.
$('to').oninput = () => {
  $('receiver').textContent = '';
};
$('to').onchange = async () => {
  const to = $('to').value.trim();
  if (!/^@./.test(to)) return;
  const said = await request('GET', 'users/' + encodeURIComponent(to.slice(1))).then(
    (person) => t('goesTo', person.name, person.accounts.map((a) => a.currency).join(', ')),
    (error) => (error.code === 'account-unknown' ? t('noAccount', to) : ''),
  );
  if ($('to').value.trim() === to) $('receiver').textContent = said;
};

// send does what the form says; with keeps the money waits for somebody who has no account yet.
async function send(keeps) {
  $('transfer-error').textContent = $('transfer-said').textContent = '';
  $('keep').hidden = true;
  const currency = $('currency').value,
    amount = minorUnits($('amount').value, currency);
  if (amount === null) {
    $('transfer-error').textContent = amountHint(currency);
    $('amount').focus();
    return;
  }
  const from = $('from').value.trim(),
    to = $('to').value.trim(),
    user = to.startsWith('@') && to.slice(1); // a phone writes a blank behind a word
  const memo = $('memo').value,
    reference = $('reference').value.trim(),
    escrow = $('escrow').checked,
    hold = $('hold').checked || escrow;
  $('send').disabled = true;
  try {
    const made = await change(
      'transfers',
      {
        from,
        ...(keeps ? { recipient: user } : user ? { to_user: user } : { to }),
        amount: { amount, currency },
        ...(memo && { memo }),
        ...(reference && { reference }),
        ...(hold && { hold }),
        ...(escrow && { escrow }),
      },
      transferKey,
    );
    $('amount').value = $('memo').value = $('reference').value = '';
    renew();
    $('transfer-said').textContent = t(
      keeps ? 'keptFor' : hold ? 'heldFor' : 'sent',
      formatMoney(made.amount),
      to,
    );
  } catch (error) {
    $('transfer-error').textContent =
      error.code === 'forbidden' ? t('notYourAccount') : error.message;
    if (error.status !== undefined && !error.retryable) transferKey = newKey(); // a refusal is final for its key
    $('keep').hidden = !(error.code === 'account-unknown' && user && !hold && accounts.has(from));
    $('keep').textContent = t('keep', to);
  } finally {
    $('send').disabled = false;
  }
}

$('find').onsubmit = async (e) => {
  e.preventDefault();
  const reference = $('find-reference').value.trim();
  $('found').hidden = !reference;
  $('find-said').textContent = '';
  if (!reference) return;
  try {
    const { items, next } = await request(
      'GET',
      'transfers?reference=' + encodeURIComponent(reference),
    );
    $('found').replaceChildren(
      ...items.map((data) =>
        eventNode('transfer.' + data.status, { data, time: data.created_at }, date),
      ),
    );
    $('find-said').textContent = next ? t('newest', items.length) : items.length ? '' : t('none');
  } catch (error) {
    $('find-said').textContent = error.message;
  }
};

// ---- Start: #user=minji says who -----------------------------------------------------------------------------------

function navigate() {
  const user =
    signedIn ||
    new URLSearchParams(location.hash.slice(1)).get('user') ||
    sessionStorage.getItem('user') ||
    '';
  if (me && user !== me) return location.reload(); // another user is another page
  if (!me && user) begin(user);
}

function begin(user) {
  me = user;
  sessionStorage.setItem('user', user);
  $('sign-in').hidden = true;
  $('app').hidden = false;
  $('me').textContent = me;
  const hash = '#' + new URLSearchParams({ user });
  if (location.hash !== hash) history.replaceState(null, '', hash);
  setConnection(false);
  follow();
}

$('leave-session').onclick = () => {
  sessionStorage.removeItem('user');
  if (signedIn) return location.assign('../'); // logging out is the gateway's
  location.hash = '';
  location.reload();
};
$('sign-in').querySelector('form').onsubmit = (e) => {
  e.preventDefault();
  begin($('name').value);
};
addEventListener('hashchange', navigate);

// showRights leaves out what the caller may not do.
function showRights() {
  $('kind-part').hidden = !movesAll;
  if (!movesAll) {
    $('open-kind').value = 'liability';
    $('no-accounts').textContent = t('noneOfYours');
  }
  if (!seesAll) {
    $('accounts-title').textContent = t('yourAccounts');
    $('feed-hint').textContent = t('yourFeed');
  }
}

// logIn opens the gateway's login page, which returns to this page.
function logIn() {
  location.assign('../login?next=' + encodeURIComponent(location.pathname) + location.hash);
}

// Behind a gateway its session says who it is, and without one it asks to log in; in development mode anybody says a name.
async function start() {
  const answer = await fetch('whoami', {
    cache: 'no-store',
    signal: AbortSignal.timeout(answerMax),
  }).catch(() => null);
  const who = answer?.ok ? await answer.json().catch(() => null) : null;
  if (answer?.status === 401) {
    if (location.pathname !== '/') return logIn();
    $('name-hint').textContent = t('needToken');
  }
  if (who && !who.open) {
    signedIn = who.user;
    $('leave-session').textContent = t('startPage');
    movesAll = who.scope.includes('pay:write');
    seesAll = movesAll || who.scope.includes('pay:read');
    showRights();
  }
  $('sign-in').hidden = false;
  navigate();
}

start();

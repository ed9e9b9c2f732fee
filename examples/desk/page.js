'use strict';

// ---- Words: one table; the kinds' files have their own -------------------------------------------------------------
const language = ko ? 'ko' : 'en';
const words = {
  desk: ['Help', '고객센터'],
  report: ['New report', '신고·문의하기'],
  mine: ['My reports', '내 신고·문의'],
  queue: ['Queue', '처리 대기'],
  day: ['Today', '오늘'],
  about: ['What do you need help with?', '어떤 도움이 필요하신가요?'],
  send: ['Send', '보내기'],
  optional: ['optional', '선택'],
  choose: ['Select…', '선택해 주세요'],
  thanks: ['Thank you. Your case number is', '접수되었어요. 접수 번호:'],
  next: ['You will find our reply here.', '답변은 여기에서 확인할 수 있어요.'],
  login: ['Log in to report a problem or ask a question', '로그인하고 신고·문의하기'],
  none: ['No cases.', '내역이 없어요.'],
  open: ['open', '접수됨'],
  taken: ['in progress', '처리 중'],
  decided: ['closed', '처리 완료'],
  number: ['No.', '번호'],
  when: ['Time', '일시'],
  who: ['Reporter', '신고자'],
  by: ['User', '사용자'],
  operator: ['Operator', '담당자'],
  state: ['Status', '상태'],
  said: ['Report details', '신고 내용'],
  then: ['Copy from the time of the report', '신고 당시 내용'],
  take: ['Assign to me', '내가 담당하기'],
  takeFrom: ['Take over from', '담당 넘겨받기:'],
  again: ['Reopen', '다시 열기'],
  answer: ['Reply in chat', '채팅으로 답변하기'],
  talk: ['Conversation', '대화'],
  message: ['Message', '메시지'],
  decide: ['Close the case', '처리 완료하기'],
  decision: ['Decision (shown to the reporter)', '처리 결과(신고자에게 표시돼요)'],
  actions: ['Actions', '조치'],
  trail: ['Audit trail', '처리 이력'],
  done: ['done', '완료'],
  refused: ['rejected', '거절됨'],
  begun: ['started; run it again to get the outcome', '시작됨. 다시 실행해서 결과를 확인해 주세요'],
  sure: ['Run this action now?', '이 조치를 지금 실행할까요?'],
  away: ['The server did not respond. Try again.', '서버가 응답하지 않아요. 다시 시도해 주세요.'],
  rules: ['Errors in the case type files', '신고 유형 파일 오류'],
  old: ['Closed cases', '처리 완료된 신고'],
  contact: [
    'The reporter was not logged in. Use the contact details above.',
    '로그인하지 않고 접수한 신고예요. 위의 연락처로 연락해 주세요.',
  ],
  // What other services call the things that a table shows.
  of_title: ['Title', '제목'],
  of_seller: ['Seller', '판매자'],
  of_from: ['From', '보낸 사람'],
  of_text: ['Text', '내용'],
  of_amount: ['Amount', '금액'],
  of_memo: ['Memo', '메모'],
  does: ['Event', '내용'],
  case: ['Case', '신고'],
  note: ['Note', '메모'],
  begin: ['started', '시작됨'],
  step_report: ['reported', '접수'],
  step_take: ['assigned', '담당 지정'],
  step_answer: ['replied', '답변'],
  step_decide: ['closed', '처리 완료'],
};
const t = translator(words);
const say = (both) => both[language];
const time = (at) =>
  new Date(at).toLocaleString(language, { dateStyle: 'medium', timeStyle: 'short' });
// money writes an amount of pay, which counts minor units, with the decimals that ISO 4217 gives its currency: 1250 is 12.50 EUR.
function money({ amount, currency }) {
  const digits = 'BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX VND VUV XAF XOF XPF'.includes(
    currency,
  )
    ? 0
    : 'BHD IQD JOD KWD LYD OMR TND'.includes(currency)
      ? 3
      : 2;
  return `${new Intl.NumberFormat(language, { minimumFractionDigits: digits }).format(`${amount}e-${digits}`)} ${currency}`; // as a text it is exact
}

// ---- Elements and requests -----------------------------------------------------------------------------------------

let who = { user: '', open: false };
const main = document.querySelector('main'),
  said = document.getElementById('said'),
  name = document.querySelector('#name input');

// ask answers the JSON of a request; an error has what went wrong as its message.
async function ask(path, body, method = body === undefined ? 'GET' : 'POST') {
  const headers = { 'Content-Type': 'application/json' };
  if (who.open && name.value) headers['X-User'] = name.value;
  if (path.startsWith('../chat') && body)
    headers['Idempotency-Key'] = Date.now() + '-' + Math.random();
  const answer = await fetch(path, { method, headers, body: body && JSON.stringify(body) }).catch(
    () => {
      throw new Error(t('away'));
    },
  );
  const got = await answer.json().catch(() => null);
  if (!answer.ok) throw new Error(got?.detail ?? got?.title ?? t('away'));
  return got;
}

// tell says what happened, also to who does not see it; '' takes it away.
function tell(text, wrong, ...more) {
  said.replaceChildren(
    ...(text
      ? [make('div', { class: 'card narrow' + (wrong ? ' wrong' : '') }, text, ...more)]
      : []),
  );
  if (text) said.scrollIntoView({ block: 'nearest' });
}

// doing is the handler of a button or form that does something: meanwhile it cannot be pressed again.
const doing = (work) => async (event) => {
  event.preventDefault();
  const button = event.submitter ?? event.currentTarget;
  button.disabled = true;
  tell('');
  try {
    await work(event);
  } catch (error) {
    tell(error.message, true);
  }
  button.disabled = false;
};

// ---- The form for neighbours: the rules draw it --------------------------------------------------------------------
// What one can name is offered from what the other services know of me; ?about= brings any other.
const offers = {
  payment: async () =>
    (await ask('../pay/transfers?limit=30')).items.map((p) => [
      p.id,
      `${money(p.amount)} · ${p.memo ?? ''} · ${time(p.created_at)}`,
    ]),
  listing: async () =>
    (await ask('../market/listings?bought')).items.map((l) => [l.id, `${l.title} · ${l.seller}`]),
  person: async () =>
    [...new Set((await ask('../chat/rooms')).items.flatMap((room) => room.members))]
      .filter((user) => user !== who.user)
      .map((user) => [user, user]),
  message: async () =>
    (
      await Promise.all(
        (await ask('../chat/rooms?limit=10')).items.map((room) =>
          ask(`../chat/rooms/${room.id}/messages?limit=20`),
        ),
      )
    )
      .flatMap((page) => page.items.toReversed())
      .filter((m) => m.from !== who.user && m.text)
      .map((m) => [`${m.room}/${m.id}`, `${m.from}: ${m.text.slice(0, 60)}`]),
};

// named answers how people call a thing.
async function named(type, id) {
  if (type === 'listing')
    return (
      await ask('../market/listings/' + encodeURIComponent(id)).catch(() =>
        ask('../search/documents/' + encodeURIComponent(id)),
      )
    ).title;
  if (type === 'message') return (await offers.message()).find(([known]) => known === id)[1];
  return type === 'payment'
    ? ((await ask('../pay/transfers/' + encodeURIComponent(id))).memo ?? id)
    : id;
}

async function form() {
  const [thing, ...rest] = (new URLSearchParams(location.search).get('about') ?? '').split(':'),
    about = rest.join(':');
  const fits = kinds.filter(
    (k) =>
      (who.user || who.open || k.anonymous) && (!about || k.fields.some((f) => f.type === thing)),
  );
  const fields = make('div'),
    values = {};
  const send = make('button', { class: 'main', hidden: true }, t('send'));
  let kind;
  const choose = (chosen) => {
    kind = chosen;
    for (const key in values) delete values[key];
    fields.replaceChildren(
      ...kind.fields.map((f) => field(f, values, f.type === thing ? about : '', ask_)),
    );
    send.hidden = false;
    ask_();
  };
  // ask_ shows the fields that are asked, by what was said so far.
  const ask_ = () =>
    kind.fields.forEach((f, i) => {
      const asked = Object.entries(f.when ?? {}).every(([on, wanted]) =>
        wanted.includes(values[on] ?? ''),
      );
      fields.children[i].hidden = fields.children[i].disabled = !asked;
    });
  const made = make(
    'form',
    {
      class: 'card narrow',
      onsubmit: doing(async () => {
        const shown = kind.fields.filter((f, i) => !fields.children[i].hidden && values[f.name]);
        const report = await ask('cases', {
          kind: kind.name,
          values: Object.fromEntries(shown.map((f) => [f.name, values[f.name]])),
        });
        if (who.user || who.open) {
          history.pushState(null, '', '#mine');
          await show();
        } else main.replaceChildren();
        tell(`${t('thanks')} ${report.id}. ${who.user || who.open ? t('next') : ''}`);
      }),
    },
    make(
      'fieldset',
      {},
      make('legend', {}, t('about')),
      fits.map((k) => radio('which kind', k.name, say(k.title), () => choose(k))),
    ),
    fields,
    send,
  );
  if (fits.length === 1) {
    made.querySelector('input').checked = true;
    choose(fits[0]);
  }
  return [
    make('h1', {}, t('report')),
    !who.user &&
      !who.open &&
      make(
        'p',
        {},
        make(
          'a',
          { href: '../login?next=' + encodeURIComponent(location.pathname + location.search) },
          t('login'),
        ),
      ),
    fits.length > 0 && made,
  ];
}

const radio = (group, value, text, onchange) =>
  make(
    'label',
    { class: 'choice' },
    make('input', { type: 'radio', name: group, value, required: true, onchange }),
    text,
  );

// field draws one field of a kind. It is a fieldset, which can be disabled as a whole: what is not asked is not needed.
function field(f, values, given, changed) {
  const set = (event) => {
    values[f.name] = event.target.value.trim();
    changed();
  };
  const title = [say(f.title), !f.required && make('small', {}, ' ', t('optional'))];
  if (f.type === 'choice')
    return make(
      'fieldset',
      {},
      make('legend', {}, title),
      f.choices.map((c) => radio(f.name, c.value, say(c.title), set)),
    );
  values[f.name] = given;
  const common = { name: f.name, required: f.required, oninput: set, maxlength: 2000 };
  let input = make(f.type === 'text' ? 'textarea' : 'input', {
    ...common,
    value: given || undefined,
    readonly: Boolean(given),
  });
  const label = make('label', { class: 'field' }, make('span', {}, title), input);
  if (given)
    named(f.type, given).then(
      (text) => {
        input.value = text;
      },
      () => {},
    ); // values has the id
  if (offers[f.type] && !given)
    offers[f.type]().then(
      (all) => {
        if (!all.length) return;
        const select = make(
          'select',
          { ...common, maxlength: undefined },
          make('option', { value: '' }, t('choose')),
          all.map(([id, text]) => make('option', { value: id }, text)),
        );
        select.value = values[f.name];
        input.replaceWith(select);
      },
      () => {},
    ); // a service that is away offers nothing, and one types
  return make('fieldset', {}, label);
}

// ---- What was said, and any JSON -----------------------------------------------------------------------------------
const kindOf = (c) =>
  kinds.find((k) => k.name === c.kind) ?? {
    title: { en: c.kind, ko: c.kind },
    fields: [],
    columns: [],
  };
const titleOf = (kind, path) => {
  const f = kind.fields.find((f) => f.name === path);
  return f ? say(f.title) : t('of_' + path.split('.').at(-1)).replace('of_', '');
};
const valueOf = (kind, name, value) => {
  const c = kind.fields.find((f) => f.name === name)?.choices?.find((c) => c.value === value);
  return c ? say(c.title) : value;
};
const state = (c) => make('span', { class: 'state ' + c.state }, t(c.state));
const isThing = (f) => !['line', 'text', 'choice'].includes(f.type);
// answers are what was said and, in place of an id, what the columns have of the thing.
function answers(c) {
  const k = kindOf(c),
    said = k.fields
      .filter((f) => c.values[f.name] && (!isThing(f) || !c.columns))
      .map((f) => [say(f.title), valueOf(k, f.name, c.values[f.name])]);
  const things = (c.columns ?? [])
    .map((text, i) => [titleOf(k, k.columns[i]), text])
    .filter(
      ([, text], i) =>
        text &&
        (k.columns[i].includes('.') || isThing(k.fields.find((f) => f.name === k.columns[i]))),
    );
  return make(
    'dl',
    {},
    [...things, ...said].flatMap(([title, text]) => [make('dt', {}, title), make('dd', {}, text)]),
  );
}

function json(value) {
  if (Array.isArray(value))
    return value.length
      ? make(
          'div',
          {},
          value.map((one) => make('div', {}, json(one))),
        )
      : '–';
  if (value?.amount && value.currency) return money(value);
  if (value && typeof value === 'object')
    return make(
      'dl',
      {},
      Object.entries(value).flatMap(([key, inner]) => [
        make('dt', {}, key),
        make('dd', {}, json(inner)),
      ]),
    );
  return /^\d{4}-\d\d-\d\dT/.test(value) ? time(value) : String(value ?? '–');
}

// talk is a room of chat.
function talk(room) {
  const list = make('ol', { 'aria-live': 'polite' }),
    text = make('input', { 'aria-label': t('message'), required: true, maxlength: 2000 });
  const shown = new Set();
  const load = async () => {
    const { items } = await ask(`../chat/rooms/${room}/messages`),
      fresh = items.filter((m) => !shown.has(m.id));
    if (!fresh.length) return;
    fresh.forEach((m) => shown.add(m.id));
    list.append(
      ...fresh.map((m) =>
        make(
          'li',
          {},
          make('strong', {}, m.from),
          ' ',
          make('span', { class: 'soft' }, time(m.at)),
          make('br'),
          m.text,
        ),
      ),
    );
    list.scrollTop = list.scrollHeight;
    await ask(`../chat/rooms/${room}/read`, { message: items.at(-1).id }, 'PUT');
  };
  const again = setInterval(
    () => (list.isConnected ? load().catch(() => {}) : clearInterval(again)),
    5000,
  );
  load().catch((error) => tell(error.message, true));
  return make(
    'div',
    { class: 'talk' },
    list,
    make(
      'form',
      {
        onsubmit: doing(async () => {
          await ask(`../chat/rooms/${room}/messages`, { text: text.value });
          text.value = '';
          await load();
        }),
      },
      text,
      make('button', {}, t('send')),
    ),
  );
}

async function mine() {
  const { items } = await ask('cases?mine');
  return [
    make('h1', {}, t('mine')),
    items.length
      ? items.map((c) =>
          make(
            'section',
            { class: 'narrow' },
            make('h2', {}, `${say(kindOf(c).title)} ${c.id} `, state(c)),
            make('p', { class: 'soft' }, time(c.at)),
            answers(c),
            c.decision && make('p', {}, make('strong', {}, c.decision)),
            c.room &&
              make(
                'details',
                { open: c.state !== 'decided' },
                make('summary', {}, t('talk')),
                talk(c.room),
              ),
          ),
        )
      : make('p', {}, t('none')),
  ];
}

// ---- For operators -------------------------------------------------------------------------------------------------
async function queue(query = '') {
  const { items } = await ask('cases' + query),
    problems = (await ask('kinds')).problems;
  const tables = kinds
    .filter((k) => items.some((c) => c.kind === k.name))
    .map((k) => {
      const rows = items.filter((c) => c.kind === k.name),
        columns = k.columns ?? [];
      const heads = [
        t('number'),
        ...columns.map((path) => titleOf(k, path)),
        t('who'),
        t('when'),
        t('operator'),
      ];
      return make(
        'section',
        {},
        make(
          'table',
          { class: 'wide' },
          make('caption', {}, `${say(k.title)} (${rows.length})`),
          make(
            'thead',
            {},
            make(
              'tr',
              {},
              heads.map((text) => make('th', { scope: 'col' }, text)),
            ),
          ),
          make(
            'tbody',
            {},
            rows.map((c) =>
              make(
                'tr',
                {},
                [
                  make('a', { href: '#case/' + c.id }, String(c.id)),
                  ...columns.map((path, i) => valueOf(k, path, c.columns[i]).slice(0, 120)),
                  c.by,
                  time(c.at),
                  c.operator ?? '',
                ].map((inside, i) =>
                  make(
                    'td',
                    { 'data-title': heads[i], class: i > 0 && i <= columns.length ? '' : 'tight' },
                    inside,
                  ),
                ),
              ),
            ),
          ),
        ),
      );
    });
  return [
    make('h1', {}, t(query ? 'old' : 'queue')),
    problems.length > 0 &&
      make(
        'section',
        { class: 'wrong' },
        make('h2', {}, t('rules')),
        problems.map((text) => make('p', {}, text)),
      ),
    tables.length ? tables : make('p', {}, t('none')),
    !query && make('p', {}, make('a', { href: '#decided' }, t('old'))),
  ];
}

async function oneCase(id) {
  const { case: c, requests } = await ask('cases/' + id),
    kind = kindOf(c);
  const step = (body) =>
    doing(async () => {
      await ask(`cases/${id}/steps`, body());
      await show();
      main.focus({ preventScroll: true });
    });
  const others = c.operator && c.operator !== (who.user || name.value);
  const decision = make('textarea', { required: true, maxlength: 2000, id: 'decision' });
  const isFact = (q) => q.request.startsWith('GET ');
  return [
    make('h1', {}, `${say(kind.title)} ${c.id} `, state(c)),
    make(
      'p',
      { class: 'soft' },
      `${c.by} · ${time(c.at)}${c.operator ? ` · ${t('operator')}: ${c.operator}` : ''}`,
    ),
    make(
      'div',
      { class: 'columns' },
      make(
        'div',
        {},
        make(
          'section',
          {},
          make('h2', {}, t('said')),
          answers(c),
          c.decision && make('p', {}, make('strong', {}, c.decision)),
        ),
        Object.keys(c.copies).length > 0 &&
          make(
            'section',
            {},
            make('h2', {}, t('then')),
            Object.entries(c.copies).map(([field, copy]) =>
              make(
                'details',
                { open: true },
                make('summary', {}, titleOf(kind, field)),
                json(copy),
              ),
            ),
          ),
        requests.filter(isFact).map(fact),
      ),
      make(
        'div',
        {},
        (c.state !== 'taken' || others || !c.room) &&
          make(
            'section',
            { class: 'row' },
            (c.state !== 'taken' || others) &&
              make(
                'button',
                {
                  class: c.operator ? '' : 'main',
                  onclick: step(() => ({ do: 'take', note: c.operator ?? '' })),
                },
                c.state === 'decided'
                  ? t('again')
                  : others
                    ? `${t('takeFrom')} ${c.operator}`
                    : t('take'),
              ),
            c.by.startsWith('@')
              ? make('p', {}, t('contact'))
              : !c.room && make('button', { onclick: step(() => ({ do: 'answer' })) }, t('answer')),
          ),
        c.room && make('section', {}, make('h2', {}, t('talk')), talk(c.room)),
        requests.some((q) => !isFact(q)) &&
          make(
            'section',
            {},
            make('h2', {}, t('actions')),
            requests.filter((q) => !isFact(q)).map((q) => action(c, q)),
          ),
        c.state !== 'decided' &&
          make(
            'form',
            { class: 'card', onsubmit: step(() => ({ do: 'decide', note: decision.value })) },
            make('h2', {}, t('decide')),
            make('label', { class: 'field' }, make('span', {}, t('decision')), decision),
            make('button', { class: 'main' }, t('decide')),
          ),
      ),
    ),
    make('section', {}, steps(c.trail, t('trail'), requests)),
  ];
}

// fact is what another service says now; it comes when it comes.
function fact(q) {
  const inside = make('div', { class: 'soft' }, '…');
  ask('..' + q.request.slice('GET '.length)).then(
    (answer) => {
      const cases =
        q.request.startsWith('GET /desk/cases') &&
        answer.items.map((c) =>
          make(
            'p',
            {},
            make('a', { href: '#case/' + c.id }, `${say(kindOf(c).title)} ${c.id}`),
            ' ',
            time(c.at),
            ' ',
            state(c),
          ),
        );
      inside.className = '';
      inside.replaceChildren(...(cases || [json(answer)]));
    },
    (error) => inside.replaceChildren(error.message),
  );
  return make(
    'section',
    {},
    make('details', { open: true }, make('summary', {}, say(q.title)), inside),
  );
}

function action(c, q) {
  const result = make('div'),
    last = q.last;
  const note =
    last &&
    `${t(last.do === 'begin' ? 'begun' : last.do)} · ${last.by} · ${time(last.at)}${last.note ? ' · ' + last.note : ''}`;
  const press = doing(async () => {
    if (!confirm(`${say(q.title)}\n\n${t('sure')}`)) return;
    try {
      const { answer } = await ask(`cases/${c.id}/actions/${q.name}`, {});
      await show();
      tell(`${say(q.title)}: ${t('done')}`, false, answer ? json(answer) : '');
    } catch (error) {
      await show();
      throw error;
    }
  });
  return make(
    'div',
    { class: 'act' },
    make('button', { onclick: press, disabled: last?.do === 'done' }, say(q.title)),
    note && make('span', { class: 'soft' }, note),
    result,
  );
}

function steps(trail, caption, requests = []) {
  const heads = ['when', 'by', 'case', 'does', 'note'].map(t),
    named = (action) =>
      say(requests.find((q) => q.name === action)?.title ?? { en: action, ko: action });
  return make(
    'table',
    { class: 'wide' },
    make('caption', {}, caption),
    make(
      'thead',
      {},
      make(
        'tr',
        {},
        heads.map((text) => make('th', { scope: 'col' }, text)),
      ),
    ),
    make(
      'tbody',
      {},
      trail.map((s) =>
        make(
          'tr',
          {},
          [
            time(s.at),
            s.by,
            make('a', { href: '#case/' + s.case }, String(s.case)),
            s.action ? `${named(s.action)}: ${t(s.do)}` : t('step_' + s.do),
            s.do === 'answer' ? '' : (s.note ?? ''),
          ].map((inside, i) => make('td', { 'data-title': heads[i] }, inside)),
        ),
      ),
    ),
  );
}

async function day() {
  const { items } = await ask('trail'),
    does = ['report', 'take', 'answer', 'done', 'decide'];
  const title = (d) => t(d === 'done' ? 'actions' : 'step_' + d),
    counted = kinds.filter((k) => items.some((s) => s.kind === k.name));
  return [
    make('h1', {}, t('day')),
    make(
      'section',
      {},
      make(
        'table',
        { class: 'wide' },
        make(
          'thead',
          {},
          make(
            'tr',
            {},
            make('td'),
            does.map((d) => make('th', { scope: 'col' }, title(d))),
          ),
        ),
        make(
          'tbody',
          {},
          counted.map((k) =>
            make(
              'tr',
              {},
              make('th', { scope: 'row' }, say(k.title)),
              does.map((d) =>
                make(
                  'td',
                  { 'data-title': title(d) },
                  String(items.filter((s) => s.kind === k.name && s.do === d).length),
                ),
              ),
            ),
          ),
        ),
      ),
    ),
    make('section', {}, steps(items.toReversed(), t('trail'))),
  ];
}

// ---- Where we are: the part of the address behind # -----------------------------------------------------------------
let kinds = [];
async function show() {
  const [place, id] = location.hash.slice(1).split('/');
  kinds = (await ask('kinds')).items;
  const links = {
    '': 'report',
    ...(who.user || who.open ? { mine: 'mine' } : {}),
    ...(kinds.some((k) => k.operator) ? { queue: 'queue', day: 'day' } : {}),
  };
  document
    .querySelector('nav')
    .replaceChildren(
      ...Object.entries(links).map(([to, text]) =>
        make('a', { href: '#' + to, 'aria-current': to === place && 'page' }, t(text)),
      ),
    );
  const view =
    { mine, queue, day, decided: () => queue('?decided'), case: () => oneCase(id) }[place] ?? form;
  const inside = await view().catch((error) => [make('p', { class: 'wrong' }, error.message)]);
  main.replaceChildren(...inside.flat().filter(Boolean));
  document.title = `${main.querySelector('h1')?.textContent ?? t('desk')} · 동네`;
}

addEventListener('popstate', async () => {
  tell('');
  await show();
  main.focus({ preventScroll: true });
  scrollTo(0, 0);
});
name.addEventListener('change', show); // without the gateway anybody says a name; behind it the session says it
document.querySelector('header > a').textContent = `동네 ${t('desk')}`;
fetch('whoami')
  .then((answer) => (answer.ok ? answer.json() : who))
  .then((me) => {
    who = me;
    document.getElementById('name').hidden = !who.open;
    if (who.open) name.value = 'minji';
    show();
  });

'use strict';

// What the page says, in English and Korean.
const words = {
  home: ['Home', '홈'],
  chats: ['Chats', '채팅'],
  sell: ['Sell', '판매하기'],
  mine: ['My items', '내 거래'],
  look: ['Search listings', '찾는 물건이 있나요?'],
  see: ['View listing', '게시글 보기'],
  everywhere: ['All neighborhoods', '모든 동네'],
  digital: ['Electronics', '디지털'],
  furniture: ['Furniture', '가구'],
  house: ['Household', '생활'],
  clothes: ['Clothes', '의류'],
  kids: ['Kids', '유아동'],
  sports: ['Sports', '스포츠'],
  books: ['Books', '도서'],
  plants: ['Plants', '식물'],
  other: ['Other', '기타'],
  all: ['All', '전체'],
  new: ['New near {0}', '{0} 근처의 새 물건'],
  newEverywhere: ['New in all neighborhoods', '모든 동네의 새 물건'],
  found: ['Results for “{0}” near {1}', '{1} 근처 “{0}” 검색 결과'],
  foundEverywhere: ['Results for “{0}” in all neighborhoods', '모든 동네 “{0}” 검색 결과'],
  similar: [
    'No exact matches. Showing similar results.',
    '정확히 일치하는 결과가 없어 비슷한 물건을 보여 드려요.',
  ],
  nothing: ['No listings yet.', '아직 게시글이 없어요.'],
  more: ['Show more', '더 보기'],
  free: ['Free', '나눔'],
  reserved: ['Reserved', '예약 중'],
  sold: ['Sold', '판매 완료'],
  hidden: ['Hidden', '숨김'],
  on_sale: ['For sale', '판매 중'],
  chat: ['Chat', '채팅하기'],
  pay: ['Pay safely', '안전결제'],
  received: ['Confirm receipt', '구매 확정'],
  report: ['Report', '신고하기'],
  payTitle: ['Pay {0}?', '{0}을 안전결제할까요?'],
  payText: [
    'We hold your payment until you select “Confirm receipt”. Only then is {1} paid.',
    '“구매 확정”을 누를 때까지 결제 금액을 안전하게 보관해요. 구매를 확정하면 {1} 님에게 전달돼요.',
  ],
  receivedTitle: ['Did you receive the item?', '물건을 받으셨나요?'],
  receivedText: [
    '{1} will be paid {0}. This cannot be undone.',
    '{1} 님에게 {0}이 전달돼요. 확정한 뒤에는 취소할 수 없어요.',
  ],
  away: ['Payments are temporarily unavailable', '지금은 결제할 수 없어요'],
  balance: ['Your balance is {0}.', '내 잔액은 {0}이에요.'],
  none: ['You have no balance yet.', '아직 잔액이 없어요.'],
  held: [
    'You paid {0}. The money is held until you confirm receipt.',
    '{0}을 결제했어요. 구매를 확정할 때까지 안전하게 보관해요.',
  ],
  unsure: [
    'We could not confirm your payment. Try again. You will not be charged twice.',
    '결제 결과를 확인하지 못했어요. 다시 시도해 주세요. 중복으로 결제되지 않아요.',
  ],
  buyer: [
    '{0} has paid. Hand over the item. You are paid when {0} confirms receipt.',
    '{0} 님이 결제했어요. 물건을 전달해 주세요. {0} 님이 구매를 확정하면 판매 대금을 받아요.',
  ],
  paying: ['A payment from {0} is in progress.', '{0} 님이 결제하고 있어요.'],
  back: ['Refund the buyer', '환불하기'],
  backText: [
    '{1} will be refunded {0}, and the item will be for sale again.',
    '{1} 님에게 {0}이 환불되고, 물건은 다시 판매 중으로 바뀌어요.',
  ],
  edit: ['Edit', '수정'],
  lift: ['Bump', '끌어올리기'],
  lifted: ['Your listing is back at the top.', '게시글을 맨 위로 끌어올렸어요.'],
  delete: ['Delete', '삭제'],
  deleteText: ['This cannot be undone.', '삭제하면 되돌릴 수 없어요.'],
  status: ['Status', '상태'],
  yes: ['Yes', '네'],
  no: ['No', '아니요'],
  cancel: ['Cancel', '취소'],
  offer: ['Sell an item', '내 물건 팔기'],
  title: ['Title', '제목'],
  price: ['Price in won', '가격(원)'],
  priceHint: ['Enter 0 to give it away', '나눔하려면 0을 입력하세요'],
  priceForm: [
    'Enter a whole number, such as 12500 or 12,500',
    '12500이나 12,500처럼 정수로 입력해 주세요',
  ],
  category: ['Category', '카테고리'],
  text: ['Description', '설명'],
  photo: ['Add photos', '사진 추가'],
  noPhotos: [
    'Photo uploads are temporarily unavailable. You can still post without photos.',
    '지금은 사진을 올릴 수 없어요. 사진 없이도 등록할 수 있어요.',
  ],
  sending: ['Uploading photo…', '사진을 올리는 중…'],
  remove: ['Remove photo {0}', '{0}번째 사진 삭제'],
  at: [
    'Other users see this location, rounded to about 100 m: {0}',
    '다른 사용자에게는 약 100m 단위의 대략적인 위치만 보여요: {0}',
  ],
  needPlace: [
    'First choose your neighborhood at the top of the page.',
    '먼저 화면 위에서 동네를 선택해 주세요.',
  ],
  save: ['Post listing', '등록하기'],
  saveChange: ['Save', '저장'],
  done: ['Your listing was saved.', '게시글을 저장했어요.'],
  map: ['Choose a location on the map', '지도에서 위치 선택'],
  mapUse: [
    'Map. Tap a location, or move the marker with the arrow keys.',
    '지도예요. 원하는 위치를 누르거나 화살표 키로 옮겨 주세요.',
  ],
  noMap: [
    'The map is temporarily unavailable. You can still post your listing.',
    '지금은 지도를 볼 수 없어요. 지도 없이도 등록할 수 있어요.',
  ],
  sells: ['Listings by {0}', '{0} 님의 판매 물품'],
  selling: ['My listings', '판매 내역'],
  bought: ['My purchases', '구매 내역'],
  rooms: ['My chats', '내 채팅'],
  noRooms: [
    'No chats yet. Open a listing and select “Chat”.',
    '아직 채팅이 없어요. 게시글에서 “채팅하기”를 눌러 보세요.',
  ],
  message: ['Message', '메시지'],
  send: ['Send', '보내기'],
  waiting: ['Connection lost. Reconnecting…', '연결이 끊겼어요. 다시 연결하는 중…'],
  unsent: ['not sent', '전송 실패'],
  unread: ['{0} unread', '안 읽은 메시지 {0}개'],
  whereTitle: ['Choose your neighborhood', '내 동네를 선택해 주세요'],
  whereName: ['Neighborhood', '동네 이름'],
  here: ['Use my current location', '현재 위치로 찾기'],
  notHere: ['No neighborhood was found at your location.', '현재 위치에서 동네를 찾지 못했어요.'],
  stay: ['Close', '닫기'],
  hello: ['Welcome, {0}! Here is how to get started', '{0} 님, 반가워요! 이렇게 시작해 보세요'],
  first: [
    'Search for “자전거” (bicycle), or open a listing below.',
    '“자전거”를 검색하거나 아래 게시글을 눌러 보세요.',
  ],
  second: [
    'Select “Chat” to message the seller, or “Pay safely” to buy the item.',
    '“채팅하기”로 판매자에게 문의하거나 “안전결제”로 구매해 보세요.',
  ],
  third: [
    'Select “Sell” to post your own item with a photo and a price.',
    '“판매하기”에서 사진과 가격을 넣고 내 물건을 올려 보세요.',
  ],
  gotIt: ['Got it', '알겠어요'],
  money: ['My wallet', '내 지갑'],
  help: ['Help', '고객센터'],
  account: ['My account', '내 계정'],
  services: ['Service status and logout', '서비스 상태와 로그아웃'],
  now: ['just now', '방금 전'],
  failed: ['Something went wrong: {0}', '문제가 발생했어요: {0}'],
  searchAway: [
    'Search is temporarily unavailable. Your own listings are under “My items”.',
    '지금은 검색할 수 없어요. 내 게시글은 “내 거래”에서 볼 수 있어요.',
  ],
  name: ['Your name', '이름'],
};
const t = translator(words);
const categories = {
  digital: 'digital',
  furniture: 'furniture',
  home: 'house',
  clothes: 'clothes',
  kids: 'kids',
  sports: 'sports',
  books: 'books',
  plants: 'plants',
  other: 'other',
};

function draw(tag, attributes, ...children) {
  const e = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes)) e.setAttribute(name, value);
  e.append(...children);
  return e;
}
const won = (n) => (n === 0 ? t('free') : '₩' + n.toLocaleString());
const ago = (time) => {
  const minutes = (Date.now() - new Date(time)) / 60000,
    form = new Intl.RelativeTimeFormat(ko ? 'ko' : 'en', { numeric: 'auto' });
  return minutes < 1
    ? t('now')
    : minutes < 60
      ? form.format(-Math.floor(minutes), 'minute')
      : minutes < 1440
        ? form.format(-Math.floor(minutes / 60), 'hour')
        : form.format(-Math.floor(minutes / 1440), 'day');
};
function say(text) {
  $('said').textContent = text;
  clearTimeout(say.timer);
  say.timer = setTimeout(() => {
    $('said').textContent = '';
  }, 6000);
}

// Pictures that are drawn from a shape and a colour.
const ring = (x, y, r) => `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`;
const shapes = {
  bike:
    ring(28, 62, 15) +
    ring(72, 62, 15) +
    'M28 62 42 40H64L72 62M42 40 53 62H28M53 62 64 40M37 34h10M42 40l-2-6M64 40l-4-11h9',
  chair: 'M34 18v64M34 50h30v32M34 26h6v16h-6',
  lamp: 'M34 48 42 22h16l8 26zM50 48v28M38 78h24',
  sofa: 'M28 46V36a8 8 0 0 1 8-8h28a8 8 0 0 1 8 8v10M20 52a6 6 0 0 1 12 0v7h36v-7a6 6 0 0 1 12 0v19H20zM27 71v7M73 71v7',
  book: 'M50 30q-12-8-26-4v46q14-4 26 4q12-8 26-4V26q-14-4-26 4zv46',
  phone: 'M38 18h24a5 5 0 0 1 5 5v54a5 5 0 0 1-5 5H38a5 5 0 0 1-5-5V23a5 5 0 0 1 5-5zM46 74h8',
  plant: 'M37 62h26l-4 20H41zM50 62V34M50 50q-20 0-20-20q20 0 20 20M50 42q0-18 18-18q0 18-18 18',
  shoe: 'M24 40v26h54q0-12-16-14q-10-2-16-14q-10 8-22 2zM24 73h54M50 48l6-5M56 52l6-5',
  toy: 'M26 62V32h18v30M44 44h28v18H26M60 44V33' + ring(36, 70, 7) + ring(62, 70, 7),
  cup: 'M30 36h34v24a12 12 0 0 1-12 12H42a12 12 0 0 1-12-12zM64 42h5a8 8 0 0 1 0 16h-5M41 28v-8M53 28v-8',
  coat: 'M40 22 50 32 60 22 76 32 71 52 64 48v32H36V48l-7 4-5-20zM50 32v48',
  ball: ring(50, 50, 27) + 'M50 23v54M23 50h54M31 31q18 19 0 38M69 31q-18 19 0 38',
};
function picture(photo, width, alt = '') {
  const box = make('span', { className: 'picture' }),
    [, shape, hue] = /^drawn:(\w+)\/(\d+)$/.exec(photo ?? '') ?? [];
  if (photo && !shape) box.append(make('img', { src: `${photo}/${width}`, alt, loading: 'lazy' }));
  else {
    const ns = 'http://www.w3.org/2000/svg',
      svg = document.createElementNS(ns, 'svg'),
      back = document.createElementNS(ns, 'rect'),
      path = document.createElementNS(ns, 'path');
    const set = (e, all) =>
      Object.entries(all).forEach(([name, value]) => e.setAttribute(name, value));
    set(svg, { viewBox: '0 0 100 100', 'aria-hidden': 'true' });
    set(back, { width: 100, height: 100, fill: shape ? `hsl(${hue} 45% 82%)` : 'transparent' });
    set(path, {
      d: shapes[shape] ?? 'M36 44h6l3-5h10l3 5h6v18H36z' + ring(50, 53, 5),
      fill: 'none',
      stroke: shape ? `hsl(${hue} 45% 26%)` : 'currentColor',
      'stroke-width': shape ? 3 : 1.5,
      'stroke-linejoin': 'round',
      'stroke-linecap': 'round',
    });
    svg.append(back, path);
    if (!shape) box.classList.add('none');
    box.append(svg);
  }
  return box;
}

const logIn = () =>
  location.assign(
    '../login?next=' + encodeURIComponent(location.pathname + location.search + location.hash),
  );

// ask answers the JSON of a request; what went wrong is an Error for people, with the problem's code.
let me = '',
  open = false;
async function ask(path, method = 'GET', body, key) {
  const headers = {
    ...(body && { 'Content-Type': 'application/json' }),
    ...(key && { 'Idempotency-Key': key }),
    ...(open && { 'X-User': me }),
  };
  const answer = await fetch(path, { method, headers, body: body && JSON.stringify(body) }).catch(
    () => null,
  );
  if (answer?.status === 401) logIn();
  const json = await answer?.json().catch(() => null);
  if (!answer?.ok)
    throw Object.assign(new Error(json?.detail ?? json?.title ?? 'no answer'), {
      code: json?.code ?? '',
    });
  return json;
}
const act = (what, after) => async (event) => {
  const pressed = event?.currentTarget;
  if (pressed) pressed.disabled = true;
  try {
    await after?.(await what());
  } catch (error) {
    say(t('failed', error.message));
  }
  if (pressed) pressed.disabled = false;
};

function sure(title, text, yes) {
  const [heading, about, agree, cancel] = $('sure').firstChild.children;
  ((heading.textContent = title),
    (about.textContent = text),
    (agree.textContent = yes),
    (cancel.textContent = t('cancel')));
  $('sure').returnValue = '';
  $('sure').showModal();
  return new Promise((done) => {
    $('sure').onclose = () => done($('sure').returnValue === 'yes');
  });
}

// Where the user lives: as chosen, or where he sold something last; null is everywhere.
let place = JSON.parse(localStorage.getItem('place') ?? 'null');
function setPlace(to) {
  place = to;
  localStorage.setItem('place', JSON.stringify(to));
  showPlace();
  $('where').close();
  (document.querySelector('form.sheet')?.follow ?? show)(); // a form that is shown anew loses what was typed
}
function showPlace() {
  $('place').replaceChildren(
    line('M12 21s7-6.5 7-12a7 7 0 0 0-14 0c0 5.500 7 12 7 12zM12 11a2 2 0 1 0 0-4 2 2 0 0 0 0 4z'),
    place?.name ?? t('everywhere'),
  );
}
const line = (d) =>
  draw('svg', { viewBox: '0 0 24 24', class: 'line', 'aria-hidden': 'true' }, draw('path', { d }));
async function suggest() {
  const typed = $('where-name').value.trim();
  const found = await ask(
    `/geo/regions?layer=neighbourhood&limit=6&q=${encodeURIComponent(typed)}`,
  ).catch(() => ({ items: [] }));
  if (typed === $('where-name').value.trim())
    $('places').replaceChildren(
      ...found.items.map((r) =>
        make(
          'li',
          {},
          button(r.name, () => setPlace({ name: r.name, lon: r.lon, lat: r.lat })),
        ),
      ),
    );
}
const here = () =>
  new Promise((done, failed) =>
    navigator.geolocation.getCurrentPosition((p) => done(p.coords), failed),
  ).then(async ({ longitude: lon, latitude: lat }) => {
    const found = await ask(`/geo/lookup?lon=${lon}&lat=${lat}`);
    if (!found.regions.length) throw new Error(t('notHere'));
    setPlace({ name: found.regions[0].name, lon, lat });
  });

// The screens, by what is behind the #.
let shown = 0; // which show() is the latest
const screens = { '': home, l: listing, sell: form, edit: form, mine, seller, chats, room };
async function show() {
  const turn = ++shown,
    [name, id] = location.hash.slice(1).split('/');
  clearTimeout(show.timer); // who opens something just after he typed is not taken back to the search
  leave?.();
  leave = null;
  for (const a of $('tabs').children)
    a.hash === '#' + name || (a.hash === '' && name === '')
      ? a.setAttribute('aria-current', 'page')
      : a.removeAttribute('aria-current');
  let content;
  try {
    content = await (screens[name] ?? home)(id);
  } catch (error) {
    content = [heading(t('failed', error.message))];
  }
  if (turn !== shown) return;
  $('main').replaceChildren(...content.filter(Boolean));
  if (show.before !== undefined && show.before !== location.hash)
    (scrollTo(0, 0),
      $('main').querySelector('h1')?.focus({ preventScroll: true }),
      $('messages')?.lastChild?.scrollIntoView({ block: 'nearest' }));
  show.before = location.hash;
}
let leave = null; // ends what a screen has begun
const heading = (text) => make('h1', { tabIndex: -1 }, text);

const card = (l) =>
  make(
    'li',
    {},
    make(
      'a',
      { href: `#l/${l.id}` },
      picture(l.photos[0], 320),
      l.status !== 'on_sale' && make('span', {}, make('span', { className: 'badge' }, t(l.status))),
      make('strong', {}, l.title),
      make('span', { className: 'price' }, won(l.price)),
      make(
        'span',
        { className: 'soft small' },
        [l.region, ago(l.lifted_at)].filter(Boolean).join(' · '),
      ),
    ),
  );
const cards = (items) =>
  items.length
    ? make('ul', { className: 'cards' }, ...items.map(card))
    : make('p', { className: 'soft' }, t('nothing'));

let category = '';
async function home() {
  const q = $('search').q.value.trim();
  const query = new URLSearchParams({
    ...(q ? { q } : { sort: 'newest' }),
    ...(category && { category }),
    ...(place && { lon: place.lon, lat: place.lat, km: 5 }),
  });
  const chips = make(
    'div',
    { id: 'categories', role: 'group', ariaLabel: t('category') },
    ...[['', 'all'], ...Object.entries(categories)].map(([name, word]) =>
      make(
        'button',
        {
          type: 'button',
          ariaPressed: String(category === name),
          onclick: () => {
            category = name;
            show();
          },
        },
        t(word),
      ),
    ),
  );
  const begin = [
    !q && !localStorage.getItem('greeted') && hint(),
    chips,
    heading(t((q ? 'found' : 'new') + (place ? '' : 'Everywhere'), ...(q ? [q] : []), place?.name)),
  ];
  let page;
  try {
    page = await ask('listings?' + query);
  } catch (error) {
    if (error.code === 'search-away')
      return [...begin, make('p', { className: 'note' }, t('searchAway'))];
    throw error;
  }
  const list = cards(page.items),
    more = button(
      t('more'),
      act(
        () => ask('listings?' + query + '&cursor=' + encodeURIComponent(page.next)),
        (next) => {
          page = next;
          list.append(...page.items.map(card));
          more.hidden = !page.next;
        },
      ),
    );
  more.hidden = !page.next;
  return [...begin, page.corrected && make('p', { className: 'soft' }, t('similar')), list, more];
}
const hint = () => {
  const box = make(
    'section',
    { id: 'hint' },
    make('h2', {}, t('hello', me)),
    make('ol', {}, ...['first', 'second', 'third'].map((w) => make('li', {}, t(w)))),
    button(t('gotIt'), () => {
      localStorage.setItem('greeted', 'yes');
      box.remove();
    }),
  );
  return box;
};

async function listing(id) {
  const [l, services] = await Promise.all([ask(`listings/${id}`), up]);
  const mine = l.seller === me,
    again = (next) => {
      if (next?.status === 'deleted') location.hash = '#mine';
      else show();
    },
    p = l.purchase,
    price = won(l.price);
  const actions = [],
    notes = [],
    post =
      (path, method = 'POST', body) =>
      () =>
        ask(`listings/${id}/${path}`, method, body);
  if (mine && p) {
    notes.push(t(p.transfer ? 'buyer' : 'paying', p.buyer));
    if (p.transfer && l.status === 'reserved')
      actions.push(
        button(
          t('back'),
          act(
            async () =>
              (await sure(t('back'), t('backText', price, p.buyer), t('yes'))) &&
              post('purchase', 'DELETE')(),
            again,
          ),
        ),
      );
    if (l.status === 'sold') notes.length = 0;
  } else if (mine) {
    const status = make(
      'select',
      {
        onchange: act(
          () => ask(`listings/${id}`, 'PUT', offerOf({ ...l, status: status.value })),
          again,
        ),
      },
      ...['on_sale', 'reserved', 'sold', 'hidden'].map((s) =>
        make('option', { value: s, selected: s === l.status }, t(s)),
      ),
    );
    actions.push(
      make('a', { className: 'button', href: `#edit/${id}` }, t('edit')),
      button(
        t('lift'),
        act(post('lift'), () => say(t('lifted'))),
      ),
      button(
        t('delete'),
        act(
          async () =>
            (await sure(t('delete') + '?', t('deleteText'), t('delete'))) &&
            ask(`listings/${id}`, 'DELETE'),
          again,
        ),
      ),
      make('label', {}, t('status'), status),
    );
  } else {
    actions.push(
      button(
        t('chat'),
        act(post('room'), (room) => {
          location.hash = `#room/${room.id}`;
        }),
        p ? '' : 'main-button',
      ),
    );
    const pay = act(
      async () =>
        (p || (await sure(t('payTitle', price), t('payText', price, l.seller), t('pay')))) &&
        (await post('room')().catch(() => {}), post('purchase', 'POST', { price: l.price })()),
      again,
    );
    if (p && !p.transfer) (notes.push(t('unsure')), actions.push(button(t('pay'), pay)));
    else if (p && l.status === 'reserved') {
      notes.push(t('held', price));
      actions.push(
        button(
          t('received'),
          act(
            async () =>
              (await sure(t('receivedTitle'), t('receivedText', price, l.seller), t('received'))) &&
              post('received')(),
            again,
          ),
          'main-button',
        ),
      );
    } else if (l.status === 'on_sale' && l.price > 0) {
      const money = await ask('/pay/accounts').catch(() => null),
        wallet = money?.items.find((a) => a.owner === me && a.currency === 'KRW');
      const safely = button(t(money ? 'pay' : 'away'), pay);
      safely.disabled = !money;
      actions.push(safely);
      if (money)
        notes.push(
          wallet
            ? t('balance', won(Number(wallet.available.amount)).replace(t('free'), '₩0'))
            : t('none'),
        );
    }
    if (services.has('desk'))
      actions.push(
        make('a', { className: 'button', href: `/desk/?about=listing:${id}` }, t('report')),
      );
  }
  return [
    make(
      'article',
      { className: 'listing' },
      make(
        'div',
        {
          className: 'photos',
          tabIndex: l.photos.length > 1 ? 0 : -1,
          role: 'group',
          ariaLabel: l.title,
        },
        ...(l.photos.length ? l.photos : [undefined]).map((photo, i) =>
          picture(photo, 1200, `${l.title} ${i + 1}`),
        ),
      ),
      make(
        'div',
        { className: 'about' },
        l.status !== 'on_sale' &&
          make('span', {}, make('span', { className: 'badge' }, t(l.status))),
        heading(l.title),
        make('p', { className: 'price' }, price),
        make(
          'p',
          { className: 'soft' },
          make('a', { href: `#seller/${encodeURIComponent(l.seller)}` }, l.seller),
          ' · ',
          [l.region, t(categories[l.category] ?? 'other'), ago(l.lifted_at)]
            .filter(Boolean)
            .join(' · '),
        ),
        l.text && make('p', { className: 'text' }, l.text),
        ...notes.map((n) => make('p', { className: 'note' }, n)),
        make('div', { className: 'actions' }, ...actions),
      ),
    ),
  ];
}

// map draws the neighbourhood of a point and those around it. It tells moved each new point, with the name of its neighbourhood.
async function map({ lon, lat }, moved) {
  const { regions } = await ask(
    `/geo/lookup?lon=${lon}&lat=${lat}&near_m=500&layers=neighbourhood`,
  );
  const own = await ask(
    `/geo/collections/neighbourhood/items/${encodeURIComponent(regions[0].id)}`,
  );
  const rings = ({ geometry }) =>
    geometry.type === 'Polygon' ? geometry.coordinates : geometry.coordinates.flat();
  // The point is in the middle of 320 by 240 units, and all of its neighbourhood is in view. A degree of longitude is shorter than one of latitude.
  const narrow = Math.cos((lat * Math.PI) / 180);
  const degrees = rings(own)
    .flat()
    .reduce(
      (most, [x, y]) => Math.max(most, (Math.abs(x - lon) * narrow) / 140, Math.abs(y - lat) / 100),
      0,
    ); // of one unit
  const toMap = ([x, y]) => ({ x: ((x - lon) * narrow) / degrees, y: (lat - y) / degrees }),
    toEarth = ({ x, y }) => [lon + (x * degrees) / narrow, lat - y * degrees];
  const { features } = await ask(
    `/geo/collections/neighbourhood/items?limit=200&bbox=${toEarth({ x: -160, y: 120 })},${toEarth({ x: 160, y: -120 })}`,
  );
  const areas = features.map((f) =>
    draw('path', {
      class: f.id === own.id ? 'chosen' : '',
      d: rings(f)
        .map(
          (r) =>
            `M${r
              .map(toMap)
              .map((p) => [p.x, p.y])
              .join(' ')}z`,
        )
        .join(''),
    }),
  );
  const names = features.map((f) =>
      draw('text', { ...toMap(f.properties.label), dy: -10 }, f.properties.name),
    ),
    marker = draw('circle', { r: 6 });
  const svg = draw(
    'svg',
    {
      id: 'map',
      viewBox: '-160 -120 320 240',
      tabindex: 0,
      role: 'application',
      'aria-label': t('mapUse'),
    },
    ...areas,
    ...names,
    marker,
  );
  let at = [lon, lat];
  const move = (to) => {
    to = to.map((n) => Number(n.toFixed(3))); // as the market keeps it
    const { x, y } = toMap(to),
      within = areas.findIndex((area) => area.isPointInFill(new DOMPoint(x, y)));
    if (within < 0 || Math.abs(x) > 160 || Math.abs(y) > 120) return;
    at = to;
    (marker.setAttribute('cx', x), marker.setAttribute('cy', y));
    areas.forEach((area, i) => area.classList.toggle('chosen', i === within));
    moved({ name: features[within].properties.name, lon: at[0], lat: at[1] });
  };
  svg.onclick = (event) =>
    move(
      toEarth(
        new DOMPoint(event.clientX, event.clientY).matrixTransform(svg.getScreenCTM().inverse()),
      ),
    );
  svg.onkeydown = (event) => {
    const step = {
      ArrowLeft: [-0.001, 0],
      ArrowRight: [0.001, 0],
      ArrowUp: [0, 0.001],
      ArrowDown: [0, -0.001],
    }[event.key];
    if (step) (event.preventDefault(), move([at[0] + step[0], at[1] + step[1]]));
  };
  return svg;
}

const offerOf = ({ title, text, price, category, photos, lon, lat, status }) => ({
  title,
  text,
  price,
  category,
  photos,
  lon,
  lat,
  status,
});
async function form(id) {
  const old = id && (await ask(`listings/${id}`)),
    key = crypto.getRandomValues(new Uint32Array(4)).join('-'); // the same offer, however often it is sent
  const { upload } = (await up).has('photos')
    ? await import('/photos/photos.js').catch(() => ({}))
    : {};
  const photos = [...(old?.photos ?? [])],
    thumbs = make('ul', { id: 'thumbs' }),
    sending = make('p', { className: 'soft small', role: 'status' });
  const showPhotos = () =>
    thumbs.replaceChildren(
      ...photos.map((photo, i) =>
        make(
          'li',
          {},
          picture(photo, 320),
          make(
            'button',
            {
              type: 'button',
              ariaLabel: t('remove', i + 1),
              onclick: () => {
                photos.splice(i, 1);
                showPhotos();
              },
            },
            '×',
          ),
        ),
      ),
    );
  showPhotos();
  const files = make('input', {
    type: 'file',
    accept: 'image/*',
    capture: 'environment',
    multiple: true,
    ariaLabel: t('photo'),
    onchange: async () => {
      save.disabled = true; // or it would be offered without the photos that are under way
      for (const file of [...files.files].slice(0, 10 - photos.length)) {
        sending.textContent = t('sending');
        try {
          photos.push((await upload(file, open ? me : undefined)).url);
        } catch (error) {
          say(t('failed', error.message));
        }
        showPhotos();
      }
      sending.textContent = files.value = '';
      save.disabled = false;
    },
  });
  const save = make('button', { className: 'main-button' }, t(old ? 'saveChange' : 'save'));
  const field = (word, input) => make('label', {}, t(word), input);
  let point = old ? { name: old.region, lon: old.lon, lat: old.lat } : place;
  const where = make('p', { className: 'soft small', role: 'status' }),
    chooser = make('details', {}, make('summary', {}, t('map')), make('div'));
  const setPoint = (to) => {
    point = to;
    chooser.hidden = !point;
    where.textContent = point
      ? t('at', `${point.name ?? ''} (${point.lat.toFixed(3)}, ${point.lon.toFixed(3)})`)
      : t('needPlace');
  };
  setPoint(point);
  chooser.ontoggle = async () => {
    // geo is asked only by who opens it
    const box = make('div'); // a map that comes late finds its box gone
    chooser.lastChild.replaceWith(box);
    if (chooser.open)
      box.append(
        await map(point, setPoint).catch(() => make('p', { className: 'note' }, t('noMap'))),
      );
  };
  const sheet = make(
    'form',
    { className: 'sheet' },
    heading(t(old ? 'edit' : 'offer')),
    upload
      ? make(
          'div',
          { className: 'file' },
          make(
            'span',
            { className: 'button' },
            line('M4 8h4l2-3h4l2 3h4v11H4zM12 16a3 3 0 1 0 0-6 3 3 0 0 0 0 6z'),
            t('photo'),
          ),
          files,
        )
      : make('p', { className: 'note' }, t('noPhotos')),
    sending,
    thumbs,
    field(
      'title',
      make('input', { name: 'title', required: true, maxLength: 60, value: old?.title ?? '' }),
    ),
    make(
      'div',
      { className: 'pair' },
      field(
        'price',
        make('input', {
          name: 'price',
          required: true,
          inputMode: 'numeric',
          pattern: '[0-9]{1,10}|[0-9]{1,3}(,[0-9]{3}){1,3}',
          title: t('priceForm'),
          placeholder: t('priceHint'),
          value: old?.price ?? '',
        }),
      ),
      field(
        'category',
        make(
          'select',
          { name: 'category' },
          ...Object.entries(categories).map(([name, word]) =>
            make('option', { value: name, selected: name === (old?.category ?? 'other') }, t(word)),
          ),
        ),
      ),
    ),
    field('text', make('textarea', { name: 'text', maxLength: 4000, value: old?.text ?? '' })),
    chooser,
    where,
    save,
  );
  sheet.follow = () => {
    setPoint(place ?? point);
    chooser.open = false;
  }; // another neighbourhood was chosen above
  sheet.onsubmit = async (event) => {
    event.preventDefault();
    if (!point) return $('place').click();
    const value = (name) => sheet.elements[name].value;
    const offer = {
      status: old?.status,
      lon: point.lon,
      lat: point.lat,
      title: value('title'),
      text: value('text'),
      price: Number(value('price').replaceAll(',', '')),
      category: value('category'),
      photos,
    };
    await act(
      () => (old ? ask(`listings/${id}`, 'PUT', offer) : ask('listings', 'POST', offer, key)),
      (l) => {
        say(t('done'));
        location.hash = `#l/${l.id}`;
      },
    )({ currentTarget: save });
  };
  return [sheet];
}

async function mine() {
  const [selling, bought] = await Promise.all([ask('listings?mine'), ask('listings?bought')]);
  const name =
    open &&
    make(
      'label',
      {},
      t('name'),
      make('input', {
        value: me,
        onchange: (event) => {
          localStorage.setItem('name', event.target.value);
          location.reload();
        },
      }),
    );
  return [
    heading(t('mine')),
    name,
    make('h2', {}, t('bought')),
    cards(bought.items),
    make('h2', {}, t('selling')),
    cards(selling.items),
  ];
}

async function seller(id) {
  const name = decodeURIComponent(id);
  return [
    heading(t('sells', name)),
    cards((await ask('listings?' + new URLSearchParams({ seller: name }))).items),
  ];
}

// Chat's own client has the stream, the messages, and what is to be sent.
let client;
async function chat() {
  if (!client) {
    const { Chat } = await import('/chat/client.js');
    client = new Chat({ base: '/chat/', user: me });
    client.start();
  }
  return client;
}
// Chat's Web Push ends at logout, and this is the first page that a user sees after logging in again.
async function renewPush() {
  if (globalThis.Notification?.permission !== 'granted') return;
  const { Chat } = await import('/chat/client.js');
  await new Chat({ base: '/chat/', user: me }).renewPush();
}
async function chats() {
  const list = make('ul', { id: 'rooms' }),
    stream = await chat();
  const fill = async () => {
    const { items } = await ask('/chat/rooms');
    list.replaceChildren(...items.map(roomRow));
    if (!items.length) list.replaceChildren(make('li', { className: 'soft' }, t('noRooms')));
  };
  await fill();
  stream.addEventListener('message', fill);
  leave = () => stream.removeEventListener('message', fill);
  return [heading(t('rooms')), list];
}
const others = (room) => room.members.filter((m) => m !== me).join(', ');
// roomRow names the other person, because a seller has one room with the same title for each buyer.
function roomRow(r) {
  const title = r.item?.title || r.name;
  const preview = r.last && [!r.last.type && r.last.from, r.last.text].filter(Boolean).join(': ');
  return make(
    'li',
    {},
    make(
      'a',
      { href: `#room/${r.id}` },
      make('strong', {}, [title, others(r)].filter(Boolean).join(' · ')),
      r.unread > 0 && make('span', { className: 'badge' }, t('unread', r.unread)),
      preview && make('span', { className: 'preview soft small' }, preview),
    ),
  );
}
async function room(id) {
  const stream = await chat(),
    about = await ask(`/chat/rooms/${id}`),
    it = stream.room(id),
    log = make('ol', { id: 'messages' });
  const state = make('p', { className: 'soft small', role: 'status' });
  let read = '';
  const fill = () => {
    state.textContent = stream.connection === 'waiting' ? t('waiting') : '';
    log.replaceChildren(
      ...it.messages
        .filter((m) => !m.deleted)
        .map((m) =>
          make('li', { className: m.type ? 'system' : m.from === me ? 'mine' : '' }, m.text),
        ),
      ...it.pending.map((m) =>
        make(
          'li',
          { className: 'mine' },
          m.text,
          m.state === 'failed' ? ` (${t('unsent')})` : ' …',
        ),
      ),
    );
    if (it.last && it.last.id > read && it.last.from !== me)
      ask(`/chat/rooms/${id}/read`, 'PUT', { message: (read = it.last.id) }).catch(() => {});
    if (log.isConnected) log.lastChild?.scrollIntoView({ block: 'nearest' });
  };
  const say = make('form', {
    id: 'say',
    onsubmit: (event) => {
      event.preventDefault();
      if (text.value.trim()) it.send(text.value.trim());
      text.value = '';
      fill();
    },
  });
  const text = make('input', {
    ariaLabel: t('message'),
    placeholder: t('message'),
    maxLength: 2000,
    autocomplete: 'off',
  });
  say.append(text, make('button', { className: 'main-button' }, t('send')));
  await it.older();
  fill();
  stream.addEventListener('change', fill);
  leave = () => stream.removeEventListener('change', fill);
  return [
    heading(about.item?.title || about.name || others(about)),
    make(
      'p',
      { className: 'soft' },
      others(about),
      about.item ? ' · ' : '',
      about.item ? make('a', { href: `#l/${about.item.id}` }, t('see')) : '',
    ),
    state,
    make('div', { role: 'log', ariaLabel: t('chats') }, log),
    say,
  ];
}

// The start: who is here, where he lives, and which services there are.
let up = fetch('/status')
  .then((a) => a.json())
  .then((s) => new Set(s.items.filter((i) => i.up).map((i) => i.name)))
  .catch(() => new Set());
(async () => {
  const answer = await fetch('whoami').catch(() => null),
    who = (await answer?.json().catch(() => null)) ?? {};
  if (answer?.status === 401) return logIn();
  open = Boolean(who.open);
  me = who.user || localStorage.getItem('name') || (open ? 'minji' : '');
  if (!localStorage.getItem('place')) {
    const last = (await ask('listings?mine').catch(() => ({ items: [] }))).items[0];
    if (last?.region) place = { name: last.region, lon: last.lon, lat: last.lat };
  }
  $('tabs').ariaLabel = t('home');
  $('tabs').append(
    ...[
      ['', 'home', 'M4 11l8-7 8 7v9H4zM10 20v-6h4v6'],
      ['chats', 'chats', 'M4 5h16v11H10l-4 4v-4H4z'],
      ['sell', 'sell', 'M12 5v14M5 12h14'],
      ['mine', 'mine', 'M12 12a4 4 0 1 0 0-8 4 4 0 0 0 0 8zM4 21c1-8 15-8 16 0'],
    ].map(([hash, word, d]) => make('a', { href: '#' + hash }, line(d), t(word))),
  );
  $('search').q.ariaLabel = $('search').q.placeholder = t('look');
  $('search').onsubmit = (event) => {
    event.preventDefault();
    location.hash === '' ? show() : (location.hash = '');
  };
  $('search').q.oninput = () => {
    clearTimeout(show.timer);
    show.timer = setTimeout(() => $('search').onsubmit(new Event('submit')), 300);
  };
  document.querySelector('.brand').onclick = () => {
    $('search').q.value = category = '';
    show();
  };
  (($('where-title').textContent = t('whereTitle')),
    ($('where-name').previousSibling.textContent = t('whereName')));
  (($('here').textContent = t('here')),
    ($('everywhere').textContent = t('everywhere')),
    ($('stay').textContent = t('stay')));
  (($('here').onclick = act(here)),
    ($('everywhere').onclick = () => setPlace(null)),
    ($('where-name').oninput = suggest));
  $('place').onclick = () => {
    $('where').showModal();
    suggest();
  };
  up.then((names) =>
    $('elsewhere').append(
      ...[
        ['pay', 'money'],
        ['desk', 'help'],
        ['auth', 'account'],
      ]
        .filter(([name]) => names.has(name))
        .map(([name, word]) => make('a', { href: `/${name}/` }, t(word))),
      names.size ? make('a', { href: '/?services' }, t('services')) : '',
    ),
  );
  renewPush().catch(() => {}); // if chat is down, the next page load tries again
  showPlace();
  addEventListener('hashchange', show);
  show();
})();

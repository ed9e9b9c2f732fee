// The page's texts, in English and Korean. Those for errors are in errors.js.
'use strict';

const t = translator({
  // Every screen
  market: ['Market', '중고거래'],
  search: ['Search listings', '찾는 물건이 있나요?'],
  sell: ['Sell', '판매하기'],
  myItems: ['My items', '내 거래'],
  cancel: ['Cancel', '취소'],
  close: ['Close', '닫기'],
  continue: ['Continue', '계속하기'],
  cannotLoad: ['This page could not be loaded', '화면을 불러오지 못했어요'],
  retry: ['Try again', '다시 시도'],
  switchUser: ['Switch user', '사용자 바꾸기'],
  userName: ['User name', '사용자 이름'],

  // The neighborhood
  everywhere: ['Everywhere', '모든 동네'],
  choosePlace: ['Choose your neighborhood', '내 동네를 선택해 주세요'],
  placeName: ['Neighborhood', '동네 이름'],
  useLocation: ['Use my current location', '현재 위치로 찾기'],
  noSuchPlace: ['No neighborhood has this name.', '이런 이름의 동네가 없어요.'],
  noPlaceHere: [
    'There is no neighborhood at your location.',
    '현재 위치에서 동네를 찾지 못했어요.',
  ],
  noLocation: [
    'Your location is unavailable. Search by name instead.',
    '현재 위치를 알 수 없어요. 동네 이름으로 찾아 주세요.',
  ],

  // Home
  welcome: ['Welcome, {0}! Here is how to get started', '{0} 님, 반가워요! 이렇게 시작해 보세요'],
  stepSearch: [
    'Search for “자전거” (bicycle), or open a listing below.',
    '“자전거”를 검색하거나 아래 게시글을 눌러 보세요.',
  ],
  stepBuy: [
    'Select “Chat” to message the seller, or “Pay safely” to buy the item.',
    '“채팅하기”로 판매자에게 문의하거나 “안전결제”로 구매해 보세요.',
  ],
  stepSell: [
    'Select “Sell” to post your own item with a photo and a price.',
    '“판매하기”에서 사진과 가격을 넣고 내 물건을 올려 보세요.',
  ],
  gotIt: ['Got it', '알겠어요'],
  listingsNear: ['For sale near {0}', '{0} 근처 물건'],
  listingsEverywhere: ['For sale everywhere', '모든 동네의 물건'],
  resultsNear: ['Results for “{1}” near {0}', '{0} 근처 “{1}” 검색 결과'],
  resultsEverywhere: ['Results for “{1}”', '“{1}” 검색 결과'],
  similar: [
    'No exact matches. Showing similar results.',
    '정확히 일치하는 결과가 없어 비슷한 물건을 보여 드려요.',
  ],
  noMatches: [
    'No listings match. Try other words or another category.',
    '조건에 맞는 게시글이 없어요. 검색어나 카테고리를 바꿔 보세요.',
  ],
  all: ['All', '전체'],
  'category-digital': ['Electronics', '디지털'],
  'category-furniture': ['Furniture', '가구'],
  'category-home': ['Household', '생활'],
  'category-clothes': ['Clothes', '의류'],
  'category-kids': ['Kids', '유아동'],
  'category-sports': ['Sports', '스포츠'],
  'category-books': ['Books', '도서'],
  'category-plants': ['Plants', '식물'],
  'category-other': ['Other', '기타'],
  sort: ['Sort by', '정렬'],
  relevance: ['Best match', '정확도순'],
  newest: ['Newest', '최신순'],
  cheapest: ['Lowest price', '낮은 가격순'],
  dearest: ['Highest price', '높은 가격순'],
  nearest: ['Nearest', '가까운순'],

  // Lists
  more: ['Show more', '더 보기'],
  noListings: ['No listings yet.', '아직 게시글이 없어요.'],
  mine: ['My listings', '판매 내역'],
  bought: ['My purchases', '구매 내역'],
  nothingListed: ['You have not listed anything yet.', '아직 올린 물건이 없어요.'],
  nothingBought: ['You have not bought anything yet.', '아직 구매한 물건이 없어요.'],
  listingsBy: ['Listings by {0}', '{0} 님의 판매 물품'],
  free: ['Free', '나눔'],
  justNow: ['just now', '방금 전'],

  // A listing
  on_sale: ['For sale', '판매 중'],
  reserved: ['Reserved', '예약 중'],
  sold: ['Sold', '판매 완료'],
  hidden: ['Hidden', '숨김'],
  deleted: ['Removed', '삭제됨'],
  paid: ['Paid', '결제 완료'],
  cancelRequested: ['Cancellation requested', '취소 요청됨'],
  reservedForYou: ['Reserved for you', '나에게 예약됨'],
  listedAt: ['(listed at {0})', '(게시 가격 {0})'],
  photoNumber: ['Photo {0} of {1}', '사진 {1}장 중 {0}번째'],
  chat: ['Chat', '채팅하기'],
  report: ['Report', '신고하기'],
  listingGone: ['This listing is not available', '볼 수 없는 게시글이에요'],
  listingGoneWhy: [
    'It was deleted or hidden, or the seller’s account is no longer active.',
    '삭제되거나 숨겨졌거나, 판매자가 더 이상 활동하지 않아요.',
  ],
  browse: ['Browse other listings', '다른 물건 둘러보기'],
  removed: [
    'This listing was removed. Only the buyer and the seller can still see it.',
    '삭제된 게시글이에요. 구매자와 판매자만 볼 수 있어요.',
  ],
  sellerGone: ['The seller’s account is no longer active.', '판매자가 더 이상 활동하지 않아요.'],
  buyerGone: ['The buyer’s account is no longer active.', '구매자가 더 이상 활동하지 않아요.'],

  // Buying
  heldForYou: [
    '{0} has reserved this item for you. Your price: {1}.',
    '{0} 님이 예약해 주었어요. 약속한 가격은 {1}이에요.',
  ],
  heldForOther: [
    'This item is reserved. You can still chat with the seller.',
    '예약 중인 물건이에요. 판매자와 채팅은 할 수 있어요.',
  ],
  balance: ['Your balance is {0}.', '내 잔액은 {0}이에요.'],
  shortfall: ['Your balance is {0}. You need {1} more.', '내 잔액은 {0}이에요. {1}이 더 필요해요.'],
  payDown: ['Payments are temporarily unavailable.', '지금은 결제할 수 없어요.'],
  tooLittle: ['Not enough money', '잔액이 부족해요'],
  openWallet: ['Open my wallet', '내 지갑 열기'],
  playMoneyText: [
    'This is a demo, so you can add play money and continue.',
    '체험용 서비스라서 가상 머니를 충전하고 계속할 수 있어요.',
  ],
  addPlayMoney: ['Add {0} in play money', '가상 머니 {0} 충전하기'],
  pay: ['Pay safely', '안전결제'],
  payTitle: ['Pay {0}?', '{0}을 안전결제할까요?'],
  payText: [
    'We hold your money, and pay {0} when you select “Confirm receipt”. If you do not confirm within a week, you get it back.',
    '결제 금액은 안전하게 보관했다가 “구매 확정”을 누르면 {0} 님에게 전달해요. 일주일 안에 확정하지 않으면 자동으로 환불돼요.',
  ],
  priceIsNow: [
    'The price has changed to {0}. Nothing was charged.',
    '가격이 바뀌어서 결제되지 않았어요. 지금 가격은 {0}이에요.',
  ],
  paymentUnconfirmed: [
    'We could not confirm your payment. Try again. You will not be charged twice.',
    '결제 결과를 확인하지 못했어요. 다시 시도해 주세요. 중복으로 결제되지 않아요.',
  ],
  youPaid: [
    'You paid {0}. The money is held until you confirm receipt. If you do not, it returns to you on {1}.',
    '{0}을 결제했어요. 구매를 확정할 때까지 안전하게 보관하고, 확정하지 않으면 {1}에 자동으로 환불돼요.',
  ],
  youBought: ['You bought this item for {0}.', '{0}에 구매한 물건이에요.'],
  confirmReceipt: ['Confirm receipt', '구매 확정'],
  receiptTitle: ['Did you receive the item?', '물건을 받으셨나요?'],
  receiptText: [
    '{0} will be paid {1}. This cannot be undone.',
    '{0} 님에게 {1}이 전달돼요. 확정한 뒤에는 취소할 수 없어요.',
  ],
  askToCancel: ['Ask to cancel', '취소 요청'],
  cancelTitle: ['Ask to cancel this purchase?', '구매 취소를 요청할까요?'],
  cancelText: [
    'You get your money back as soon as {0} agrees. Otherwise it returns on {1}, unless you confirm receipt.',
    '{0} 님이 동의하면 바로 환불돼요. 동의하지 않아도 구매를 확정하지 않으면 {1}에 자동으로 환불돼요.',
  ],
  sendRequest: ['Send request', '요청 보내기'],
  youAskedToCancel: ['You have asked {0} to cancel.', '{0} 님에게 취소를 요청했어요.'],

  // Selling
  status: ['Status', '상태'],
  edit: ['Edit', '수정'],
  bump: ['Move to top', '끌어올리기'],
  bumped: ['Your listing is back at the top.', '게시글을 맨 위로 끌어올렸어요.'],
  bumpLater: [
    'You can move a listing to the top once a day. Try again on {0}.',
    '끌어올리기는 하루에 한 번만 할 수 있어요. {0}부터 다시 할 수 있어요.',
  ],
  delete: ['Delete', '삭제'],
  deleteTitle: ['Delete this listing?', '게시글을 삭제할까요?'],
  deleteText: ['This cannot be undone.', '삭제하면 되돌릴 수 없어요.'],
  deletedToast: ['Your listing was deleted.', '게시글을 삭제했어요.'],
  changedTitle: ['This listing has changed', '게시글이 바뀌었어요'],
  statusChangedText: [
    'Its status or reservation changed while this page was open. It is now “{0}”. Make your change anyway?',
    '그사이 상태나 예약이 바뀌어 지금은 “{0}” 상태예요. 그래도 계속할까요?',
  ],
  askedBy: ['Interested: {0}', '문의한 이웃: {0}'],
  reserve: ['Reserve for a buyer', '예약자 정하기'],
  changeReservation: ['Change reservation', '예약 변경'],
  buyer: ['Buyer', '예약자'],
  agreedPrice: ['Agreed price in won', '약속한 가격(원)'],
  reserveText: [
    'Only this buyer can pay, and only they see this price.',
    '예약자만 결제할 수 있고, 이 가격은 예약자에게만 보여요.',
  ],
  reserveConfirm: ['Reserve', '예약하기'],
  youReserved: [
    'Reserved for {0}. Agreed price: {1}. To end the reservation, set the status to “For sale”.',
    '{0} 님에게 예약했어요. 약속한 가격은 {1}이에요. 예약을 취소하려면 상태를 “판매 중”으로 바꿔 주세요.',
  ],
  buyerIsPaying: ['A payment from {0} is in progress.', '{0} 님이 결제하고 있어요.'],
  buyerPaid: [
    '{0} has paid {1}. Hand over the item. You get the money when they confirm receipt.',
    '{0} 님이 {1}을 결제했어요. 물건을 전달해 주세요. 구매가 확정되면 판매 대금을 받아요.',
  ],
  buyerAskedToCancel: [
    '{0} paid {1} and has asked to cancel. To agree, select “Refund the buyer”.',
    '{0} 님이 {1} 결제의 취소를 요청했어요. 동의하면 “환불하기”를 눌러 주세요.',
  ],
  moneyHeld: ['{1} from {0} is still held.', '{0} 님이 결제한 {1}을 아직 보관하고 있어요.'],
  holdExpires: [
    'Unless the buyer confirms receipt, the money returns to them on {0}.',
    '구매가 확정되지 않으면 {0}에 구매자에게 자동으로 환불돼요.',
  ],
  youSold: ['Sold to {0} for {1}.', '{0} 님에게 {1}에 판매했어요.'],
  refund: ['Refund the buyer', '환불하기'],
  refundTitle: ['Refund this purchase?', '환불할까요?'],
  refundText: [
    '{0} will get {1} back, and the purchase will be canceled.',
    '{0} 님에게 {1}이 환불되고 거래가 취소돼요.',
  ],

  // The form
  sellTitle: ['Sell an item', '내 물건 팔기'],
  editTitle: ['Edit your listing', '게시글 수정'],
  title: ['Title', '제목'],
  price: ['Price in won', '가격(원)'],
  priceHint: ['0 to give it away', '나눔은 0'],
  priceFormat: [
    'Enter a whole number up to 1,000,000,000, such as 12500 or 12,500',
    '12500이나 12,500처럼 10억 이하의 정수로 입력해 주세요',
  ],
  category: ['Category', '카테고리'],
  text: ['Description', '설명'],
  photos: ['Photos', '사진'],
  point: ['Location', '위치'],
  addPhotos: ['Add photos', '사진 추가'],
  removePhoto: ['Remove photo {0}', '{0}번째 사진 삭제'],
  uploading: ['Uploading…', '사진을 올리는 중…'],
  tooManyPhotos: ['A listing can have up to {0} photos.', '사진은 {0}장까지 올릴 수 있어요.'],
  photosDown: [
    'Photo uploads are temporarily unavailable. You can still post without photos.',
    '지금은 사진을 올릴 수 없어요. 사진 없이도 등록할 수 있어요.',
  ],
  chooseOnMap: ['Choose a location on the map', '지도에서 위치 선택'],
  mapHelp: [
    'Map. Tap a location, or move the marker with the arrow keys.',
    '지도예요. 원하는 위치를 누르거나 화살표 키로 옮겨 주세요.',
  ],
  mapDown: [
    'The map is temporarily unavailable. You can still post your listing.',
    '지금은 지도를 볼 수 없어요. 지도 없이도 등록할 수 있어요.',
  ],
  locationIs: [
    'Other users see this location, rounded to about 100 m: {0}',
    '다른 사용자에게는 약 100m 단위의 대략적인 위치만 보여요: {0}',
  ],
  needPlace: [
    'You will choose your neighborhood before you post.',
    '등록하기 전에 동네를 선택하게 돼요.',
  ],
  post: ['Post listing', '등록하기'],
  save: ['Save', '저장'],
  saved: ['Your listing was saved.', '게시글을 저장했어요.'],
  draftRestored: ['These changes are not saved yet.', '아직 저장하지 않은 내용이에요.'],
  draftMayBePosted: [
    'This listing may be posted already. Posting it again updates it.',
    '이미 등록되었을 수 있는 글이에요. 다시 등록하면 그 글이 수정돼요.',
  ],
  discard: ['Discard', '내용 지우기'],
  notSavedYet: [
    'Not saved yet. Check what has changed, and save again.',
    '아직 저장되지 않았어요. 바뀐 내용을 확인하고 다시 저장해 주세요.',
  ],
  conflict: [
    'These fields were also changed elsewhere. Saving replaces their current values:',
    '다른 곳에서도 수정된 항목이에요. 저장하면 아래의 현재 값이 바뀌어요.',
  ],
});

// The texts for problem codes, in English and Korean. The shared function errorText has the texts
// for failures that are common to all services.
'use strict';

const problemTexts = {
  // The market
  'listing-unknown': ['This listing is no longer available.', '더 이상 볼 수 없는 게시글이에요.'],
  'listing-changed': [
    'The listing has just changed. Try again.',
    '게시글이 방금 바뀌었어요. 다시 시도해 주세요.',
  ],
  'offer-invalid': [
    'The title needs visible text. Remove any control characters from it and the description.',
    '제목과 설명을 확인해 주세요. 제목에는 보이는 글자가 있어야 하고, 제어 문자는 쓸 수 없어요.',
  ],
  'place-unknown': [
    'There is no neighborhood at this location. Choose another one.',
    '이 위치에는 동네가 없어요. 다른 위치를 선택해 주세요.',
  ],
  'not-yours': ['Only the seller can change this listing.', '판매자만 게시글을 바꿀 수 있어요.'],
  bought: [
    'You cannot change this listing because a buyer has paid for it.',
    '구매자가 결제한 게시글은 바꿀 수 없어요.',
  ],
  'not-on-sale': ['This item is no longer for sale.', '지금은 판매 중인 물건이 아니에요.'],
  'free-of-charge': [
    'This item is now free. Chat with the seller to get it.',
    '나눔으로 바뀐 물건이에요. 판매자와 채팅해 보세요.',
  ],
  'not-paid': ['This purchase has already ended.', '이미 끝난 거래예요.'],
  'not-reserved': ['This purchase has already ended.', '이미 끝난 거래예요.'],
  blocked: [
    'You cannot trade or chat with this person.',
    '이 이웃과는 거래하거나 채팅할 수 없어요.',
  ],
  'user-gone': ['This person’s account is no longer active.', '더 이상 활동하지 않는 이웃이에요.'],

  // Pay
  'insufficient-funds': [
    'You do not have enough money. Nothing was charged.',
    '잔액이 부족해서 결제되지 않았어요.',
  ],
  'account-unknown': [
    'The seller has no wallet yet. Nothing was charged. Ask them in chat to open one.',
    '판매자의 지갑이 아직 없어서 결제되지 않았어요. 채팅으로 지갑 개설을 요청해 보세요.',
  ],
  'account-closed': [
    'Your wallet or the other person’s wallet is closed.',
    '내 지갑이나 상대방의 지갑이 해지되어 있어요.',
  ],
  'limit-exceeded': ['This payment is over your wallet’s limit.', '지갑의 결제 한도를 넘었어요.'],
  'hold-expired': [
    'The payment has expired, and the money went back to the buyer.',
    '결제 보관 기간이 지나 구매자에게 환불됐어요.',
  ],

  // Photos
  'photo-unreadable': [
    'This file is not a photo that we can read.',
    '읽을 수 없는 사진 파일이에요.',
  ],
  'photo-too-large': ['This photo is too large.', '사진이 너무 커요.'],

  // A service that is down
  'search-away': [
    'Search is temporarily unavailable. Your own listings are under “My items”.',
    '지금은 검색할 수 없어요. 내 게시글은 “내 거래”에서 볼 수 있어요.',
  ],
  'pay-away': [
    'Payments are temporarily unavailable. Try again in a moment.',
    '지금은 결제할 수 없어요. 잠시 후 다시 시도해 주세요.',
  ],
};

const describeError = (error) => errorText(error, problemTexts);

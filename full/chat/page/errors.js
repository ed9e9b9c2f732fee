// Error messages, in the user's language.
'use strict';

const toastMs = 12_000;
const maxToasts = 3;

const problemTexts = {
  blocked: [
    'You cannot reach this person because one of you has blocked the other.',
    '차단된 상대에게는 연락할 수 없어요.',
  ],
  silenced: [
    'An administrator has suspended your chat access for now.',
    '운영자가 채팅 이용을 일시적으로 제한했어요.',
  ],
  'limit-reached': [
    'A limit has been reached, so no more can be added.',
    '한도에 도달해서 더 추가할 수 없어요.',
  ],
  'message-unknown': ['This message no longer exists.', '삭제되었거나 없는 메시지예요.'],
  'not-a-member': ['You are not in this room.', '참여 중인 채팅방이 아니에요.'],
  'room-unknown': ['This room does not exist.', '없는 채팅방이에요.'],
  'too-many-messages': [
    'You are sending too quickly. Wait a moment.',
    '너무 빠르게 보내고 있어요. 잠시만 기다려 주세요.',
  ],
  'too-many-strangers': [
    'You have started too many new chats today. Try again tomorrow.',
    '오늘은 새 채팅을 더 시작할 수 없어요. 내일 다시 시도해 주세요.',
  ],
  'user-gone': ['This person is no longer available.', '지금은 대화할 수 없는 사용자예요.'],
};

function describeError(error) {
  if (error.status === 0) return t('The server did not respond.');
  // The server's message for this code is precise, but it is in English. Korean users therefore get
  // a general message in Korean instead.
  if (ko && error.code === 'request-invalid') return t('Check what you entered.');
  return errorText(error, problemTexts);
}

// showError shows an error at the top of the page for a few seconds.
function showError(error) {
  const text = describeError(error);
  const toasts = $('toasts');
  if (toasts.lastChild?.firstChild.textContent === text) return;
  const dismiss = make('button', { ariaLabel: t('Close'), onclick: () => toast.remove() }, '✕');
  const toast = make('p', {}, make('span', {}, text), dismiss);
  toasts.append(toast);
  setTimeout(() => toast.remove(), toastMs);
  if (toasts.children.length > maxToasts) toasts.firstChild.remove();
}

// setDialogError shows an error in a dialog. Without an error, it clears the message.
function setDialogError(dialog, error) {
  dialog.querySelector('.error').textContent = error ? describeError(error) : '';
}

// runInDialog runs an action. If the action fails, it shows the error in the dialog.
async function runInDialog(dialog, action) {
  try {
    await action();
    setDialogError(dialog);
  } catch (error) {
    setDialogError(dialog, error);
  }
  render();
}

// The Korean translation of each English text on the page. {0} is replaced with a value.
'use strict';

const korean = {
  // page.html
  '동네 chat': '동네 채팅',
  'Get notified of new messages.': '새 메시지가 오면 알려 드릴까요?',
  'Turn on': '알림 켜기',
  'No thanks': '괜찮아요',
  Chats: '채팅',
  Settings: '설정',
  'New chat': '새 채팅',
  'Search messages': '메시지 검색',
  'No chats yet. Select + to start one.': '아직 채팅이 없어요. + 버튼을 눌러 시작해 보세요.',
  'More chats': '채팅 더 보기',
  'Browse channels': '채널 둘러보기',
  'Search results': '검색 결과',
  'More messages': '메시지 더 보기',
  'Join this room': '채팅방 참여하기',
  'Back to chats': '채팅 목록으로',
  'Room options': '채팅방 메뉴',
  Messages: '메시지 목록',
  'Earlier messages': '이전 메시지',
  'New messages ↓': '새 메시지 ↓',
  'Reply to accept. Until you accept, they cannot see that you have read this.':
    '답장하면 바로 수락돼요. 그 전에는 상대방에게 읽음 표시가 보이지 않아요.',
  Accept: '수락',
  Cancel: '취소',
  Message: '메시지',
  Send: '보내기',
  Unblock: '차단 해제',
  'Chat with your neighbors.': '이웃과 이야기를 나눠 보세요.',
  'Your name': '이름',
  'Use letters, digits, periods, underscores or hyphens. This demo needs no password.':
    '영문, 숫자, 마침표, 밑줄, 하이픈을 쓸 수 있어요. 데모에서는 비밀번호가 필요 없어요.',
  Continue: '시작하기',
  Close: '닫기',
  'Room type': '채팅방 종류',
  Direct: '1:1',
  'You and one neighbor': '이웃과 단둘이',
  Group: '그룹',
  'All members can post': '모두 함께 대화',
  Channel: '채널',
  'Only you can post': '나만 작성 가능',
  Name: '이름',
  'Book club': '독서 모임',
  Members: '대화 상대',
  '@username': '@아이디',
  Create: '만들기',
  Channels: '채널',
  'Filter by name': '이름으로 검색',
  'More channels': '채널 더 보기',
  Rename: '이름 변경',
  'Add a neighbor': '이웃 초대하기',
  Add: '초대',
  muted: '알림 꺼짐',
  Mute: '알림 끄기',
  'Turn off notifications': '새 메시지 알림을 받지 않아요',
  Archive: '보관하기',
  'Move below your other chats': '목록 아래 보관함으로 옮겨요',
  'Anyone can join with this link:': '이 링크로 누구나 채널에 참여할 수 있어요:',
  'Report their latest message': '최근 메시지 신고',
  'Report fraud': '사기 신고',
  'Hide until the next message': '새 메시지가 올 때까지 숨기기',
  'Notify me of new messages': '새 메시지 알림 받기',
  'Notifications are not available in this browser.': '이 브라우저에서는 알림을 받을 수 없어요.',
  'Blocked users': '차단한 사용자',
  'You have not blocked anyone.': '차단한 사용자가 없어요.',
  'Block someone': '아이디로 차단하기',
  Block: '차단',

  // errors.js
  'The server did not respond.': '서버가 응답하지 않아요.',
  'Check what you entered.': '입력한 내용을 다시 확인해 주세요.',

  // format.js
  '{0} member': '{0}명',
  '{0} members': '{0}명',
  'Deleted message': '삭제된 메시지',
  Attachment: '첨부 파일',
  'You: {0}': '나: {0}',

  // elements.js
  '{0}? Confirm': '{0} 확인',

  // users.js
  'Enter one username.': '아이디를 하나 입력해 주세요.',
  'No one has the username @{0}.': '@{0} 아이디를 쓰는 사용자가 없어요.',

  // rooms.js
  'Only you': '나 혼자',

  // blocks.js
  'You cannot block yourself.': '나 자신은 차단할 수 없어요.',

  // stream.js
  'Cannot receive new messages. Try reloading the page.':
    '새 메시지를 받을 수 없어요. 페이지를 새로고침해 주세요.',
  'You are no longer in this room.': '더 이상 참여 중인 채팅방이 아니에요.',

  // render.js
  'Connecting…': '연결하는 중…',
  'Connection lost. Reconnecting…': '연결이 끊겼어요. 다시 연결하는 중…',

  // room-list.js
  'Chat requests · {0}': '새 대화 요청 · {0}',
  'Archived · {0}': '보관함 · {0}',
  'typing…': '입력 중…',
  'No messages yet': '아직 메시지가 없어요',
  Online: '접속 중',
  '{0} unread': '읽지 않은 메시지 {0}개',

  // search.js
  'Searching…': '검색 중…',
  'No messages found.': '검색 결과가 없어요.',
  '{0} message': '메시지 {0}개',
  '{0} messages': '메시지 {0}개',
  Notice: '알림',

  // conversation.js
  'Select a chat, or start a new one.': '채팅을 선택하거나 새로 시작해 보세요.',
  'Loading…': '불러오는 중…',
  'Chat request': '대화 요청',
  Offline: '오프라인',
  '{0} online': '{0}명 접속 중',
  '{0} are typing': '{0} 님이 입력 중',
  '{0} is typing': '{0} 님이 입력 중',
  Item: '물건',
  'View item': '물건 보기',
  '{0} wants to chat.': '{0} 님이 대화를 요청했어요.',
  '{0} invited you to this room.': '{0} 님이 이 채팅방에 초대했어요.',
  '{0} is asking about this item.': '{0} 님이 이 물건에 관심이 있어요.',

  // log.js
  'Could not load messages. Try again': '메시지를 불러오지 못했어요. 다시 시도',

  // message.js
  'Earlier message': '이전 메시지',
  Seen: '읽음',
  'Seen by {0}': '{0} 님이 읽음',
  New: '새 메시지',
  edited: '수정됨',
  Photo: '사진',
  Reply: '답장',
  Edit: '수정',
  Delete: '삭제',
  Report: '신고',
  'Try again': '재전송',
  Discard: '삭제',
  'sending…': '보내는 중…',
  'Not sent. {0}': '보내지 못했어요. {0}',

  // composer.js
  'Only {0} can post in this channel.': '이 채널에는 {0} 님만 메시지를 보낼 수 있어요.',
  'This person is no longer available, so you cannot message them.':
    '탈퇴했거나 이용이 정지된 이웃이라 메시지를 보낼 수 없어요.',
  'You blocked {0}.': '{0} 님을 차단했어요.',
  'Editing: {0}': '수정 중: {0}',
  'Replying to {0}': '답장 · {0}',
  'This message is too long. Split it into shorter ones.':
    '메시지가 너무 길어요. 나눠서 보내 주세요.',

  // push.js
  'Notifications are blocked. Allow them for this site in your browser settings.':
    '알림이 차단되어 있어요. 브라우저 설정에서 이 사이트의 알림을 허용해 주세요.',

  // new-room.js
  'Separate usernames with commas. You can add more people later.':
    '아이디를 쉼표로 구분해 입력해 주세요. 나중에 더 초대할 수 있어요.',
  'Check your chats first. You could end up with two rooms.':
    '먼저 채팅 목록을 확인해 주세요. 채팅방이 두 개 생길 수 있어요.',
  'If you reload or leave this page, check your chats before you create it again.':
    '페이지를 새로 고치거나 나갔다면 다시 만들기 전에 채팅 목록을 확인해 주세요.',

  // room-info.js
  'Unblock {0}': '{0} 님 차단 해제',
  'Block {0}': '{0} 님 차단',
  you: '나',
  owner: '방장',
  Remove: '내보내기',
  'Leave this room': '채팅방 나가기',

  // channels.js
  'No channels found.': '채널을 찾지 못했어요.',
  'Unnamed channel': '이름 없는 채널',
  Open: '열기',
  Join: '참여',
  'Open {0}': '{0} 열기',
  'Join {0}': '{0} 참여',

  // main.js
  'Open chat through the gateway, and log in there.': '게이트웨이로 접속해서 로그인해 주세요.',
};

const t = translator(korean);
translateMarkup(t);

// The service worker of chat's page. It shows push notifications, and opens their rooms.

const lookupTimeoutMs = 3_000;

const language = /^ko\b/i.test(self.navigator.language) ? 'ko' : 'en';
const texts = {
  en: { chat: 'Chat', newMessage: 'You have a new message.' },
  ko: { chat: '채팅', newMessage: '새 메시지가 도착했어요.' },
}[language];

self.addEventListener('push', (event) => {
  event.waitUntil(notify(event.data.json()));
});

self.addEventListener('notificationclick', (event) => {
  event.notification.close();
  event.waitUntil(openRoom(event.notification.data.room));
});

// notify shows a notification, which replaces any earlier one for the same room.
async function notify(push) {
  const { title, body } = await describe(push);
  // A replacement is silent unless renotify is set, and renotify without a tag is a TypeError. See
  // "create a notification" and "show steps" in https://notifications.spec.whatwg.org/.
  const options = { body, tag: push.room, renotify: Boolean(push.room), data: { room: push.room } };
  await self.registration.showNotification(title, options);
}

// describe returns the title and the body of a notification.
async function describe({ room, message, from, text }) {
  // If chat cannot check that the user is still logged in, it leaves the sender and the room out of
  // the push. Show a generic notification then.
  if (!room) return { title: texts.chat, body: texts.newMessage };
  const [sent, details, name] = await Promise.all([
    lookUp(`rooms/${room}/messages/${message}`),
    lookUp(`rooms/${room}`),
    lookUpName(from),
  ]);
  // A message with a type is a system message. It has no sender to show, and can have translations
  // in data.text.
  const sender = sent?.type ? '' : name;
  const translation = sent?.type && sent.data?.text?.[language];
  const subject = details?.item?.title ?? details?.name;
  return {
    title: [sender, subject].filter(Boolean).join(' · ') || texts.chat,
    body: typeof translation === 'string' && translation ? translation : text,
  };
}

// lookUpName returns a user's name, or their ID if they have no name. An ID that auth generated
// (u_...) would mean nothing to a reader, so lookUpName returns '' instead of such an ID.
async function lookUpName(user) {
  const people = await lookUp('../auth/people?' + new URLSearchParams({ ids: user }));
  return people?.items[0]?.name ?? (user.startsWith('u_') ? '' : user);
}

// lookUp gets a resource with the session cookie. It returns undefined if that fails.
async function lookUp(path) {
  try {
    const url = new URL(path, self.registration.scope);
    const response = await self.fetch(url, { signal: AbortSignal.timeout(lookupTimeoutMs) });
    return response.ok ? await response.json() : undefined;
  } catch {
    return undefined;
  }
}

// openRoom shows a room in a tab that has chat's page open, or else in a new one.
async function openRoom(room) {
  const page = self.registration.scope;
  const tabs = await self.clients.matchAll({ type: 'window', includeUncontrolled: true });
  const tab = tabs.find((client) => client.url.startsWith(page));
  if (!tab) return self.clients.openWindow(`${page}#${new URLSearchParams({ room })}`);
  tab.postMessage({ room });
  return tab.focus();
}

// The service worker of chat's page. Browsers start it when somebody writes while the page is closed.

self.addEventListener('push', (event) => {
  const { room, from, text } = event.data.json();
  // A push has no sender or room if chat cannot check that the user is still logged in.
  const title = from || 'Chat';
  event.waitUntil(
    self.registration.showNotification(title, { body: text, tag: room, data: { room } }),
  ); // one for each room
});

self.addEventListener('notificationclick', (event) => {
  event.notification.close();
  event.waitUntil(show(event.notification.data.room));
});

// show opens a room in the page, if that is open by now, or else in a new one.
async function show(room) {
  const page = self.registration.scope;
  const open = (await self.clients.matchAll({ type: 'window', includeUncontrolled: true })).find(
    (client) => client.url.startsWith(page),
  );
  if (!open) return self.clients.openWindow(`${page}#${new URLSearchParams({ room })}`);
  open.postMessage({ room });
  return open.focus();
}

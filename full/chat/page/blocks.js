// Blocking and reporting users.
'use strict';

// The users whom this user blocks. A change on another device arrives as a reset event.
const blocked = new Set();
// Counts the changes made in this tab, so that a response from before a change can be ignored.
let blockChanges = 0;

async function loadBlocked() {
  const changesBefore = blockChanges;
  const users = [];
  try {
    let cursor;
    do {
      const page = await request('GET', withQuery('blocks', { limit: 200, cursor }));
      users.push(...page.items);
      cursor = page.next;
    } while (cursor);
  } catch {
    return; // the next dialog tries again
  }
  if (changesBefore !== blockChanges) return;
  blocked.clear();
  for (const user of users) blocked.add(user);
  render();
}

// setBlocked blocks or unblocks a user. That changes which messages and requests are visible, so
// everything is fetched again.
async function setBlocked(user, isBlocked) {
  if (user === me) throw new Error(t('You cannot block yourself.'));
  // Close the open room if it is a chat request from that user. Do this first, because the block's
  // reset event can arrive before the response, and would fetch the open room again.
  if (isBlocked && currentRoom()?.request && requesterOf(currentRoom()) === user) goToRoom('');
  await request(isBlocked ? 'PUT' : 'DELETE', withQuery(pathOf('blocks', user), { exact: true }));
  blockChanges++;
  if (isBlocked) blocked.add(user);
  else blocked.delete(user);
  for (const room of rooms.values()) {
    if (room.members.includes(user)) room.forget();
  }
  render();
  reloadAll();
}

// reportLink returns the URL of the help desk's form for reporting something, such as a message. It
// returns '' if the desk service is not running.
const reportLink = (about) =>
  services.has('desk') ? withQuery(services.get('desk'), { about }) : '';

const messageReportLink = (message) => reportLink(`message:${message.room}/${message.id}`);

'use strict';

// Whom the user blocks. The stream does not tell of it, so that it is fetched again when it is shown.
const blocked = new Set();
let blockChanges = 0; // counts what was done here, which an answer may not know of yet

async function loadBlocked() {
  const before = blockChanges,
    names = [];
  try {
    for (let next = ''; next !== undefined;) {
      const page = await request(
        'GET',
        'blocks?limit=200' + (next && '&cursor=' + encodeURIComponent(next)),
      );
      names.push(...page.items);
      next = page.next;
    }
  } catch {
    return; // the next look at it tries again
  }
  if (before !== blockChanges) return;
  blocked.clear();
  names.forEach((name) => blocked.add(name));
  render();
}

// block blocks a user, or no longer. Messages, counts and requests are others then.
async function block(user, on) {
  await request(on ? 'PUT' : 'DELETE', pathOf('blocks', user));
  blockChanges++;
  on ? blocked.add(user) : blocked.delete(user);
  if (on && room()?.request) go('');
  for (const r of rooms.values()) if (r.members.includes(user)) r.forget();
  render();
  startAnew();
}

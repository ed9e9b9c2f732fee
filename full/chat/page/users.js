// Converts between user IDs, which the API uses, and the names that people see and type.
'use strict';

const nameRetryMs = 30_000;

const lookupTimes = new Map(); // when each user was last passed to loadPeople
const lookedUp = new Set(); // users whose first lookup has finished, even if it failed
let lookupQueue = [];

// nameOf returns a user's name. If that is not known yet, it returns a placeholder and renders the
// page again when the name arrives.
function nameOf(user) {
  queueLookup(user);
  return lookedUp.has(user) || !services.has('auth') ? displayName(user) : '…';
}

const namesOf = (users) => [...users].map(nameOf).join(', ');
const isGone = (user) => Boolean(personOf(user).gone);

// queueLookup collects the users that one render needs, and passes them to a single call of
// loadPeople. It queues a user again after nameRetryMs. loadPeople caches its results, so that
// causes another request only if the earlier lookup failed.
function queueLookup(user) {
  if (Date.now() - (lookupTimes.get(user) ?? 0) < nameRetryMs) return;
  lookupTimes.set(user, Date.now());
  lookupQueue.push(user);
  if (lookupQueue.length > 1) return;
  queueMicrotask(async () => {
    const users = lookupQueue;
    lookupQueue = [];
    await loadPeople(users);
    for (const id of users) lookedUp.add(id);
    render();
  });
}

// refreshPartner looks up the other user of a direct room again, because their account may have
// been deleted or disabled.
async function refreshPartner(room) {
  const partner = partnerOf(room);
  if (!lookedUp.has(partner)) return;
  await loadPeople([partner], { fresh: true });
  render();
}

// findUser returns the ID for a username that was typed, with or without "@". It throws if no one
// has that username. Without auth, the username is the ID.
async function findUser(typed) {
  const login = typed.trim().replace(/^@/, '');
  if (!login) throw new Error(t('Enter one username.'));
  if (!services.has('auth')) return login;
  const response = await sendRequest('GET', withQuery(services.get('auth') + 'people', { login }));
  if (!response.ok) throw await problemOf(response);
  const [person] = (await response.json()).items;
  if (!person) throw new Error(t('No one has the username @{0}.', login));
  return person.id;
}

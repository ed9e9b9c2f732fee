// This file loads the names of users from auth's GET /people. Load it after header.js.
'use strict';

const { loadPeople, personOf, displayName } = (() => {
  const t = translator({
    unnamed: ['Neighbor {0}', '이웃 {0}'],
    gone: ['Former neighbor', '떠난 이웃'],
  });
  const maxBatch = 100; // the most IDs that auth accepts in one request
  const people = new Map(); // by ID
  const lookups = new Map(); // by ID: the request that is running or has succeeded

  async function lookUp(ids) {
    const auth = (await siteHeader.services).get('auth');
    if (!auth) return;
    try {
      const response = await sendRequest('GET', withQuery(auth + 'people', { ids: ids.join() }), {
        timeout: 5000,
      });
      if (!response.ok) throw await problemOf(response);
      for (const person of (await response.json()).items) people.set(person.id, person);
    } catch {
      for (const id of ids) lookups.delete(id); // the next call tries again
    }
  }

  return {
    // loadPeople fetches the users that it has not fetched yet, or all of them if fresh is true.
    // It never fails, because a page is still useful without names.
    async loadPeople(ids, { fresh = false } = {}) {
      const wanted = [...new Set(ids)].filter(Boolean);
      const missing = wanted.filter((id) => fresh || !lookups.has(id));
      for (let i = 0; i < missing.length; i += maxBatch) {
        const batch = missing.slice(i, i + maxBatch);
        const lookup = lookUp(batch);
        for (const id of batch) lookups.set(id, lookup);
      }
      await Promise.all(wanted.map((id) => lookups.get(id)));
    },

    // personOf returns a loaded user as { id, name, login, gone }. Only the ID is always there.
    personOf: (id) => people.get(id) ?? { id },

    // displayName returns the name to show for a user. For a user without a name, it uses the ID.
    // An ID that auth generated is shortened to its last four characters. Any other ID, as in
    // open mode, is readable and is shown in full.
    displayName(id) {
      const person = people.get(id);
      if (person?.gone) return t('gone');
      return person?.name || (id.startsWith('u_') ? t('unnamed', id.slice(-4)) : id);
    },
  };
})();

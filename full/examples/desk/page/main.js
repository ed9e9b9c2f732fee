// Shows the screen that the URL's fragment names.
'use strict';

// A screen is a function that returns its elements.
const screens = new Map([
  ['mine', ownCasesScreen],
  ['queue', () => queueScreen(false)],
  ['decided', () => queueScreen(true)],
  ['case', caseScreen],
  ['day', dayScreen],
]);

// showViews shows the navigation links, and marks the link whose screen name is current. The empty
// name is the report form.
function showViews(current) {
  const names = [''];
  if (currentUser()) names.push('mine');
  if (kinds.some((kind) => kind.operator)) names.push('queue', 'day');
  const link = (name) =>
    make(
      'a',
      { href: '#' + name, 'aria-current': name === current && 'page' },
      t(name || 'report'),
    );
  $('views').replaceChildren(...names.map(link));
}

// composition resolves when the input method has finished its syllable. Replacing the field before
// that would split the syllable.
let composition;
addEventListener('compositionstart', ({ target }) => {
  if (!target.dataset.draft) return;
  composition = new Promise((resolve) => {
    target.addEventListener('compositionend', resolve, { once: true });
    target.addEventListener('blur', resolve, { once: true });
  });
});

// replaceScreen shows a screen's elements. A field takes over the text, selection and focus of the
// old field with the same data-draft, which names its room or case.
function replaceScreen(content) {
  const draftFields = () => [...$('main').querySelectorAll('[data-draft]')];
  const oldFields = draftFields();
  const focused = document.activeElement;
  $('main').replaceChildren(...content.flat().filter(Boolean));
  for (const field of draftFields()) {
    const old = oldFields.find(({ dataset }) => dataset.draft === field.dataset.draft);
    if (!old) continue;
    field.value = old.value;
    field.setSelectionRange(old.selectionStart, old.selectionEnd);
    if (old === focused) field.focus({ preventScroll: true });
  }
}

// refreshScreen shows the result of a request. It leaves the report form alone, which shows no
// cases and would lose its text.
async function refreshScreen() {
  const [name] = location.hash.slice(1).split('/');
  if (screens.has(name)) await showScreen();
}

async function showScreen() {
  const { hash } = location;
  const [name, id] = hash.slice(1).split('/');
  let content;
  try {
    kinds = await getItems('kinds');
    content = await (screens.get(name) ?? reportScreen)(id);
  } catch (error) {
    content = [make('p', { className: 'error' }, errorText(error, problems))];
  }
  await composition;
  if (hash !== location.hash) return; // the user has opened another screen in the meantime
  showViews(name);
  replaceScreen(content);
  siteHeader.setTitle(`${$('main').querySelector('h1')?.firstChild.data ?? t('desk')} · 동네`);
}

// switchUser shows the page as the user whose ID was typed into the name field. That field exists
// only in open mode, where it takes the place of a login.
function switchUser() {
  siteHeader.setUser(currentUser());
  showScreen();
}

async function start() {
  fillMarkup(t);
  caller = await get('whoami').catch(() => caller); // some kinds of cases need no login
  $('name').hidden = !caller.open;
  $('user').onchange = switchUser;
  if (caller.open) siteHeader.setUser(currentUser());
  addEventListener('popstate', async () => {
    document.activeElement.blur(); // ends a composition, which would delay the next screen
    $('notice').replaceChildren();
    await showScreen();
    $('main').focus({ preventScroll: true });
    scrollTo(0, 0);
  });
  showScreen();
}

start();

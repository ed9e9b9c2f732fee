// Loads the spec, and handles navigation and search. The page shows only the operation that the
// URL's fragment names, so the page's speed does not depend on the size of the spec.
'use strict';

let operations = [];

const linkTo = (operation) => '#/' + encodeURIComponent(operation.id);
const currentHash = () => location.hash.replace(/^#\/?/, '#/'); // the slash is optional
const findCurrent = () => operations.find((operation) => linkTo(operation) === currentHash());
const isListed = (operation) => !operation.hiddenAs || $('show-hidden').checked;

function renderLinks(list, withPaths) {
  const renderLink = (operation) => {
    const path = withPaths && make('code', {}, operation.path);
    const text = make('span', {}, operation.summary.replaceAll('`', ''));
    return make(
      'li',
      {},
      make('a', { href: linkTo(operation) }, renderMethod(operation), text, path),
    );
  };
  return make('ul', { className: 'links' }, list.map(renderLink));
}

function renderTree() {
  const fold = (title, children, open) =>
    make('details', { open }, make('summary', {}, title), children);
  return groupOperations(operations.filter(isListed)).flatMap(({ name, tags }) => {
    const folders = tags.map((tag) =>
      fold(tag.title, renderLinks(tag.operations), tags.length < 3),
    );
    return name ? fold(make('b', {}, name), folders, false) : folders;
  });
}

// searchOperations returns the operations that contain all of the words. An operation comes last if
// some of the words appear only in its description.
function searchOperations(words) {
  const matches = (...texts) => words.every((word) => texts.join(' ').toLowerCase().includes(word));
  const names = ({ method, path, summary, id, tag }) => [method, path, summary, id, tag];
  const best = operations.filter((operation) => matches(...names(operation)));
  const all = operations.filter((operation) => matches(...names(operation), operation.description));
  return [...new Set([...best, ...all])];
}

function showNavigation() {
  const words = $('query').value.toLowerCase().match(/\S+/g);
  if (words) {
    const found = searchOperations(words);
    const listed = found.filter(isListed);
    const hidden = found.length - listed.length;
    $('matches').replaceChildren(
      `${listed.length} ${listed.length === 1 ? 'match' : 'matches'} `,
      hidden > 0 ? button(`Show ${hidden} hidden`, () => $('show-hidden').click()) : '',
    );
    $('nav').replaceChildren(renderLinks(listed, true));
  } else {
    $('matches').replaceChildren();
    $('nav').replaceChildren(...renderTree());
  }
  markCurrentLink();
}

function markCurrentLink() {
  for (const link of $('nav').querySelectorAll('a')) {
    link.ariaCurrent = link.hash === currentHash() ? 'page' : null;
  }
  for (const folder of $('nav').querySelectorAll('details:has([aria-current])')) folder.open = true;
  $('nav').querySelector('[aria-current]')?.scrollIntoView({ block: 'nearest' });
}

function renderOverview() {
  const { title, summary, description, version } = spec.info ?? {};
  const download = (file) => make('a', { href: `${pageRoot}/${file}`, download: file }, file);
  const renderService = ({ name, tags }) => {
    const isProxied = name && tags[0].operations[0].path.startsWith(`/${name}/`);
    const href = `${apiRoot}/${encodeURIComponent(name)}/docs`;
    return section(
      name || 'Reference',
      isProxied && make('p', {}, make('a', { href }, `Introduction to ${name}`)),
      tags.flatMap((tag) => [
        make('h3', {}, tag.title),
        renderMarkdown(tag.description),
        renderLinks(tag.operations, true),
      ]),
    );
  };
  return make(
    'article',
    { id: 'overview' },
    location.hash.length > 2 &&
      make('p', { className: 'error' }, `There is no operation at ${location.hash}.`),
    make('h1', {}, title),
    make('p', {}, summary),
    make(
      'p',
      {},
      hint(
        `Version ${version} · Base URL `,
        make('code', {}, apiRoot),
        ' · ',
        download('openapi.yaml'),
        ' · ',
        download('openapi.json'),
      ),
    ),
    renderMarkdown(description),
    groupOperations(operations.filter(isListed)).map(renderService),
  );
}

function renderOperation(operation) {
  const notes = [
    operation.tag,
    operation.operationId,
    operation.hiddenAs,
    operation.deprecated && 'deprecated',
  ];
  return make(
    'article',
    { id: 'operation' },
    make(
      'div',
      { id: 'heading' },
      hint(notes.filter(Boolean).join(' · ')),
      make('h1', {}, renderInline(operation.summary)),
      make('p', {}, renderMethod(operation), ' ', make('code', {}, operation.path)),
      button('Try it', () => $('send').focus()),
    ),
    renderReference(operation),
    renderForm(operation),
  );
}

function showMain() {
  running.abort();
  const operation = findCurrent();
  siteHeader.setTitle(`${operation?.summary ?? 'API reference'} · ${$('brand').textContent}`);
  $('main').replaceChildren(operation ? renderOperation(operation) : renderOverview());
}

function showMenu(open) {
  $('menu').ariaExpanded = String(open);
}

function handleEvents() {
  const focusMain = () => {
    showMenu(false);
    $('main').focus();
    scrollTo(0, 0);
  };
  onhashchange = () => {
    showMain();
    markCurrentLink();
    focusMain();
  };
  onkeydown = (event) => {
    if (event.key !== '/' || event.target.matches('input, textarea, select')) return;
    event.preventDefault();
    $('query').select();
  };
  $('nav').onclick = (event) => {
    if (event.target.closest('[aria-current]')) focusMain();
  };
  $('menu').onclick = () => showMenu($('menu').ariaExpanded === 'false');
  $('query').oninput = () => {
    showMenu(true);
    showNavigation();
  };
  $('search').onsubmit = (event) => {
    event.preventDefault();
    $('nav').querySelector(':scope > ul a')?.click();
  };
  $('show-hidden').onchange = () => {
    showNavigation();
    if (!findCurrent()) showMain();
  };
}

async function getJSON(file) {
  const response = await sendRequest('GET', `${pageRoot}/${file}`);
  if (!response.ok) throw await problemOf(response);
  return parseJSON(await response.text());
}

async function start() {
  document.documentElement.lang = 'en'; // base.js sets the reader's language
  const optional = (file) => getJSON(file).catch(() => ({}));
  const loaded = await Promise.all([
    getJSON('openapi.json'),
    optional('whoami'),
    optional('health'),
  ]);
  spec = loaded[0];
  // Only the gateway has a login page. A path prefix means that this page is behind a gateway.
  caller = { ...loaded[1], canLogIn: pagePrefix !== '' || loaded[2].service === 'gateway' };
  operations = readOperations();
  $('brand').textContent = spec.info?.title ?? 'API';
  if (findCurrent()?.hiddenAs) $('show-hidden').checked = true;
  handleEvents();
  showNavigation();
  showMain();
}

start().catch((error) => {
  const text = `Cannot show ${pageRoot}/openapi.json: ${error.message}`;
  $('main').replaceChildren(make('p', { className: 'error', role: 'alert' }, text));
});

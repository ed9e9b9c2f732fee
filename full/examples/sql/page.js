// The header, and helpers such as $, make, sendRequest and errorText, are in internal/web/shared.
// URLs are relative, so that the page also works behind the gateway.
'use strict';

let user = '';
let cursor = '';
let idempotencyKey = newKey();

function newKey() {
  return crypto.getRandomValues(new Uint32Array(4)).join('-');
}

// call sends a request and returns the JSON response. It throws if the request fails.
async function call(method, path, json, headers = {}) {
  if (!$('user-field').hidden) headers['X-User'] = user;
  const response = await sendRequest(method, path, { json, headers });
  await requireOK(response, 'Log in first.');
  return response.status === 204 ? null : response.json();
}

// perform runs an action and shows its error. It ignores further clicks until the action is done.
async function perform(action) {
  if (document.body.ariaBusy) return;
  document.body.ariaBusy = 'true';
  $('error').textContent = '';
  try {
    await action();
  } catch (error) {
    $('error').textContent = errorText(error);
  }
  document.body.ariaBusy = null;
}

function onSubmit(form, action) {
  form.onsubmit = (event) => {
    event.preventDefault();
    perform(action);
  };
}

const ownerOf = (item) => item.by; // a user ID

// showItem fills a row of the list with an item, and returns the row.
function showItem(row, item) {
  const byline = `${displayName(ownerOf(item))}, ${new Date(item.created_at).toLocaleString()}`;
  row.replaceChildren(
    make('div', {}, make('p', {}, item.text), make('p', { className: 'hint' }, byline)),
  );
  if (ownerOf(item) === user) {
    const edit = button('Edit', () => editItem(row, item));
    const remove = button('Delete', () => perform(() => deleteItem(row, item)));
    row.append(make('div', { className: 'actions' }, edit, remove));
  }
  return row;
}

function editItem(row, item) {
  const input = make('input', { value: item.text, ariaLabel: 'Text', required: true });
  const cancel = button('Cancel', () => showItem(row, item));
  const form = make(
    'form',
    {},
    input,
    make('button', { className: 'main-button' }, 'Save'),
    cancel,
  );
  onSubmit(form, async () => {
    // PUT replaces the item, so send back the fields that this form does not edit.
    const { id, by, created_at, updated_at, ...fields } = item;
    showItem(row, await call('PUT', `items/${id}`, { ...fields, text: input.value }));
  });
  row.replaceChildren(form);
  input.focus();
}

async function deleteItem(row, item) {
  if (!confirm('Delete this item?')) return;
  await call('DELETE', `items/${item.id}`);
  row.remove();
}

// createItem keeps its key until it succeeds or the text changes, so a retry adds no duplicate.
async function createItem() {
  const headers = { 'Idempotency-Key': idempotencyKey };
  const item = await call('POST', 'items', { text: $('text').value }, headers);
  $('items').prepend(showItem(make('li'), item));
  $('text').value = '';
  idempotencyKey = newKey();
}

async function loadMore() {
  const page = await call('GET', withQuery('items', { cursor }));
  await loadPeople([user, ...page.items.map(ownerOf)]);
  $('items').append(...page.items.map((item) => showItem(make('li'), item)));
  cursor = page.next;
  $('more').hidden = !cursor;
}

// start finds out who the user is, and shows the first page. Without AUTH_URL the service is in
// open mode, and the user can type any name.
async function start() {
  const response = await sendRequest('GET', 'whoami');
  const caller = response.ok ? await response.json() : {};
  $('user-field').hidden = !caller.open;
  user = caller.open ? $('user').value : caller.user;
  cursor = '';
  $('items').replaceChildren();
  await loadMore();
}

onSubmit($('create'), createItem);
$('text').oninput = () => (idempotencyKey = newKey());
$('more').onclick = () => perform(loadMore);
$('user').onchange = () => perform(start);
perform(start);

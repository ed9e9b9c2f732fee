const $ = (id) => document.getElementById(id);

// ask answers the JSON of a request, and shows why there is none.
async function ask(path, options) {
  const answer = await fetch(path, options);
  const body = await answer.json();
  $('wrong').textContent = answer.ok ? '' : (body.detail ?? body.title);
  return answer.ok ? body : null;
}

async function show() {
  const list = await ask('items');
  $('items').replaceChildren(
    ...(list?.items ?? []).map((item) =>
      Object.assign(document.createElement('li'), { textContent: `${item.by}: ${item.text}` }),
    ),
  );
}

$('write').addEventListener('submit', async (event) => {
  event.preventDefault();
  const form = event.target,
    headers = { 'Content-Type': 'application/json' };
  if (!$('name').hidden) headers['X-User'] = form.user.value;
  if (
    !(await ask('items', {
      method: 'POST',
      headers,
      body: JSON.stringify({ text: form.text.value }),
    }))
  )
    return;
  form.text.value = '';
  show();
});

// Without the gateway anybody says a name; behind it the session says it.
fetch('whoami')
  .then((answer) => answer.json())
  .then((who) => {
    $('name').hidden = !who.open;
  });
show();

// Calls geo's API, and shows the errors of requests.
'use strict';

const regionsPerPage = 1_000;

// request returns the response if it is successful. Otherwise it throws an error with the problem
// details from the response.
async function request(method, path, options = {}) {
  const response = await sendRequest(method, path, { cache: 'no-cache', ...options });
  return requireOK(response, t('needToken'));
}

async function getJSON(path, query = {}, signal = undefined) {
  const response = await request('GET', withQuery(path, query), { signal });
  return response.json();
}

// showError displays an error, unless the page itself has aborted the request.
function showError(error) {
  if (error.name !== 'AbortError') $('error').textContent = error.message;
}

// showingErrors clears the error message and runs action. If action throws, it displays the error.
async function showingErrors(action) {
  $('error').textContent = '';
  try {
    await action();
  } catch (error) {
    showError(error);
  }
}

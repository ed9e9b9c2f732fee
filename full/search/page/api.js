// Calls the search API, and shows the errors of requests.
'use strict';

// request returns the response if it is successful. Otherwise it throws the server's error.
async function request(method, path, options) {
  const response = await sendRequest(method, path, options);
  return requireOK(response, t('needToken'));
}

async function getJSON(path, signal) {
  const response = await request('GET', path, { signal });
  return response.json();
}

async function postJSON(path, json) {
  const response = await request('POST', path, { json });
  return response.json();
}

// showingErrors clears the error message and runs action. If action throws, it displays the error.
async function showingErrors(action) {
  $('error').textContent = '';
  try {
    await action();
  } catch (error) {
    $('error').textContent = error.message;
  }
}

// This file is the API's client, which you can copy into your own page, with your own showOutage.
// navigator.locks needs HTTPS or localhost.
//
// The invariant is that a loaded page acts for one user. Once that user has left, in any tab,
// the signal aborts, and the page sends and stores nothing more.

import { showOutage } from './ui.js';

// All tabs share localStorage. The demo uses sessionStorage, so that two windows can be two users.
export const isDemo = 'demo' in document.documentElement.dataset;
const storage = isDemo ? sessionStorage : localStorage;
export const tokens = () => JSON.parse(storage.tokens ?? '{}');
const bearer = (token) => ({ Authorization: `Bearer ${token}` });
const session = new AbortController();
export const { signal } = session;
export const { user } = tokens();
let visitorsRequest = new AbortController();

// Reports whether the page's user has left, and aborts the signal if so.
export function hasLeft() {
  if (tokens().user !== user) session.abort();
  return signal.aborted;
}

function throwIfLeft() {
  if (hasLeft()) throw signal.reason;
}

// Keeps a value until the user leaves. Without a value, it removes the stored one.
export function store(name, value) {
  if (hasLeft()) return;
  if (value) storage[`${user} ${name}`] = JSON.stringify(value);
  else delete storage[`${user} ${name}`];
}

const parseStored = (key) => JSON.parse(storage[key] ?? 'null');
export const recall = (name) => parseStored(`${user} ${name}`);
export const recallAll = (prefix) =>
  Object.keys(storage).filter((key) => key.startsWith(`${user} ${prefix}`)).sort().map(parseStored);

// Waits for about this long. It varies, so that clients do not stay in step after a restart.
export function pause(seconds) {
  return new Promise((resolve) => setTimeout(resolve, seconds * (500 + 1000 * Math.random())));
}

// Returns null if the outcome is unknown, as it is after a network error or a proxy's 5xx.
async function fetchOnce(path, options) {
  try {
    const response = await fetch(path, { ...options, signal: AbortSignal.timeout(20_000) });
    const { status, headers } = response;
    const text = await response.text(); // The connection can also break during the body.
    const isJSON = headers.get('Content-Type')?.includes('json');
    const body = isJSON ? JSON.parse(text) : {};
    // A service can stay full (507) or switched off for hours, and no one expects a purchase then.
    const isFinal = status < 502 || status === 507 || body.code === 'switched-off';
    return isFinal ? { status, headers, body } : null;
  } catch (error) {
    console.warn(path, error);
    return null;
  }
}

// Repeats a request until its outcome is known, or until check throws. So a POST needs an
// Idempotency-Key, unless its route is safe to repeat, as all routes of the shop are.
async function fetchWithRetries(path, options, check) {
  for (let isRetry = false; ; isRetry = true) {
    check?.();
    const reply = await fetchOnce(path, options);
    check?.();
    if (!reply || isRetry) showOutage(!reply);
    if (reply) return { ...reply, isRetry };
    await pause(1.5);
  }
}

function exchange(refresh_token) {
  const body = new URLSearchParams({ grant_type: 'refresh_token', refresh_token });
  return fetchWithRetries('/auth/oauth2/token', { method: 'POST', body });
}

// Refreshes take turns, because sending an old refresh token late would revoke the session.
function refreshTokens(rejectedToken) {
  return navigator.locks.request('refresh', async () => {
    const { access_token, refresh_token } = tokens();
    if (access_token !== rejectedToken) return; // Another request has refreshed it.
    const reply = await exchange(refresh_token);
    if (tokens().refresh_token !== refresh_token) return; // Another tab has logged out or in.
    if (reply.body.error === 'invalid_grant') forgetUser();
    else storage.tokens = JSON.stringify(bodyOf(reply));
  });
}

function bodyOf({ status, headers, body, isRetry }) {
  if (headers.has('Idempotency-Replayed') && !isRetry) body.isReplayed = true;
  if (status < 300) return body;
  throw Object.assign(new Error(body.detail), { status, code: body.code, isRetry });
}

// Returns the response's body, or throws an error with its status and its problem's code. If the
// error has isRetry, an earlier attempt may have succeeded.
export async function request(method, path, body, key) {
  let isRetry = false;
  for (let attempt = 1; ; attempt++) {
    const token = tokens().access_token;
    const headers = { ...bearer(token), 'Content-Type': 'application/json' };
    if (key) headers['Idempotency-Key'] = key;
    const options = { method, headers, body: JSON.stringify(body) };
    const reply = await fetchWithRetries(path, options, throwIfLeft);
    isRetry ||= reply.isRetry;
    if (reply.body.code !== 'token-invalid' || attempt > 2) return bodyOf({ ...reply, isRetry });
    await refreshTokens(token);
  }
}

// Replaces a visitor's request that is still waiting, which could open the wrong user's account.
export async function postAsVisitor(path, body) {
  visitorsRequest.abort();
  visitorsRequest = new AbortController();
  const own = visitorsRequest.signal;
  const headers = { 'Content-Type': 'application/json' };
  const options = { method: 'POST', headers, body: JSON.stringify(body) };
  showOutage(false);
  return bodyOf(await fetchWithRetries(path, options, () => own.throwIfAborted()));
}

// Returns a function for Promise.catch that handles only the problem with this code.
export const onCode = (code, handle) => (error) =>
  error.code === code ? handle(error) : Promise.reject(error);

export async function logIn(login, password) {
  storage.tokens = JSON.stringify(await postAsVisitor('/auth/login', { login, password }));
  location.reload();
}

function forgetUser() {
  storage.clear();
  session.abort();
}

// Clears the browser without the network. Only this tab keeps the tokens, for revokeSession.
export function logOut() {
  throwIfLeft();
  const { access_token, refresh_token } = tokens();
  forgetUser();
  sessionStorage.toRevoke = JSON.stringify({ access_token, refresh_token });
}

// Finishes a logout as soon as the shop is reachable. Call it again after a reload.
export async function revokeSession() {
  const { access_token, refresh_token } = JSON.parse(sessionStorage.toRevoke);
  const revoke = (token) =>
    fetchWithRetries('/auth/logout', { method: 'POST', headers: bearer(token), keepalive: true });
  const { status } = await revoke(access_token);
  const renewed = status === 401 ? await exchange(refresh_token) : undefined;
  if (renewed?.status === 200) await revoke(renewed.body.access_token);
  delete sessionStorage.toRevoke;
}

// Calls onChange when events arrive. A stream starts with one, so the page also finds what it has
// missed. It lasts only a minute, because a phone can lose its connection without notice.
async function readStream(onChange) {
  throwIfLeft();
  const token = tokens().access_token; // An EventSource could not send it.
  const options = { headers: bearer(token), signal: AbortSignal.timeout(60_000) };
  const response = await fetch('/chat/stream', options);
  if (response.status === 401) await refreshTokens(token);
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  while (response.ok && !hasLeft()) {
    const { done, value } = await reader.read();
    if (done) break;
    if (!/^(: heartbeat\n\n)+$/.test(value)) await onChange();
  }
  await reader.cancel();
}

// Over HTTP/1.1, a browser opens only six connections to a host. All tabs therefore share three
// locks for streams, and a tab that gets none polls instead.
export async function followStream(onChange) {
  const follow = (lock) => (lock ? readStream(onChange) : onChange());
  for (let turn = 0; !hasLeft(); turn++) {
    await navigator.locks.request(`stream ${turn % 3}`, { ifAvailable: true }, follow)
      .catch((error) => console.debug('The stream ended.', error));
    await pause(1.5);
  }
}

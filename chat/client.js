/**
 * A client of chat for web pages, without a build step:
 *
 *     import { Chat } from '/chat/client.js';
 *     const chat = new Chat({ base: '/chat/', user: 'minji' }); // whom GET /chat/whoami names
 *     const room = chat.room('0skt8nek401vb');
 *     chat.addEventListener('change', () => show(room.messages, room.pending));
 *     chat.start();
 *     await room.older(); // and again, for what is before that
 *     room.send('안녕하세요');
 *
 * @typedef {{id: string, room: string, from: string, text: string, at: string, reply_to?: string, edited_at?: string, deleted?: boolean,
 *   attachments?: {url: string, type: string, size: number}[], type?: string, data?: any}} Message
 * @typedef {{key: string, text: string, reply_to?: string, state: 'sending' | 'failed', error?: string}} Pending
 * @typedef {Error & {status: number, code?: string, retryable: boolean, wait: number}} Refusal status 0: there was no answer; wait is in ms
 */

const answerMax = 15_000; // ms until a request counts as lost
const silenceMax = 45_000; // ms; a live stream says something every 15 s
const retryMax = 30_000; // ms
const sendTries = 5;
const readerMax = 2_000; // ms for the tab that reads to say that it is shown
const pushChoice = 'push'; // in localStorage: the user who turned Web Push on, and the subscription's id

const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

/** @returns {string} an idempotency key */
export const newKey = () =>
  Array.from(crypto.getRandomValues(new Uint8Array(16)), (b) =>
    b.toString(16).padStart(2, '0'),
  ).join('');

/**
 * All that concerns a user. Beside the events of the stream, whose data is in `detail` (see GET /stream in /openapi.yaml), there are
 * `change` when something may look different, `connection` (live or waiting), `reset` when all that was fetched must be fetched anew, also at
 * the start, `refused` when the server says why there is no stream, and `signedout` when the user has to log in.
 *
 * Browsers allow six connections to a host with HTTP/1.1, and a stream takes one. So of all tabs one that is shown reads the stream: it holds a lock
 * (https://w3c.github.io/web-locks/), and tells the others (https://html.spec.whatwg.org/multipage/web-messaging.html#broadcasting-to-other-browsing-contexts).
 */
export class Chat extends EventTarget {
  position = ''; // in the stream; '' before it has begun
  /** @type {'connecting' | 'live' | 'waiting'} */ connection = 'connecting';
  /** @type {Set<string>} who is there */ online = new Set();
  #begin;
  /** Resolves when the stream has begun, or waits for the server: what is fetched then has no gap before what comes live. */
  begun = new Promise((done) => {
    this.#begin = done;
  });
  /** @type {Map<string, Room>} */ #rooms = new Map();
  #channel;
  #turn;
  #wake;
  #hangUp;
  #served = false; // whether another tab reads that is shown, too
  #retry = 1_000; // ms until the stream is opened again; the server says
  #wait; // ms until the next try

  /**
   * @param {object} options
   * @param {string} options.user who the user is. Without tokens and sessions, as in open development mode, that is believed
   * @param {string} [options.base] URL of chat, with a slash at its end
   * @param {(refused: boolean) => string | Promise<string>} [options.token] gives an access token, where no session's cookie logs the user in;
   *   refused: the last one is no longer good
   */
  constructor({ user, base = './', token }) {
    super();
    this.user = user;
    this.base = new URL(base, document.baseURI);
    this.token = token;
  }

  /** @param {string} id @returns {Room} always the same one */
  room(id) {
    if (!this.#rooms.has(id)) this.#rooms.set(id, new Room(this, id));
    return this.#rooms.get(id);
  }

  /**
   * Asks for anything of the API. It rejects with a Refusal, whose message is for people.
   * @param {string} method @param {string} path below base @param {any} [body] @param {string} [key] idempotency key
   * @returns {Promise<any>} the answer's JSON
   */
  async request(method, path, body, key) {
    const headers = {
      ...(body !== undefined && { 'Content-Type': 'application/json' }),
      ...(key && { 'Idempotency-Key': key }),
    };
    const answer = await this.#fetch(path, {
      method,
      headers,
      body: JSON.stringify(body),
      signal: AbortSignal.timeout(answerMax),
    });
    if (!answer.ok) throw await refusal(answer);
    return /json/.test(answer.headers.get('Content-Type'))
      ? answer.json().catch(() => {
          throw lost();
        })
      : null;
  }

  async #fetch(path, options) {
    for (let refused = false; ; refused = true) {
      const who = this.token
        ? { Authorization: `Bearer ${await this.token(refused)}` }
        : { 'X-User': this.user };
      const answer = await fetch(new URL(path, this.base), {
        cache: 'no-store',
        ...options,
        headers: { ...options.headers, ...who },
      }).catch(() => {
        throw lost();
      });
      if (answer.status !== 401 || !this.token || refused) return answer;
    }
  }

  /** @returns {string | undefined} the id of the Web Push subscription, if this user turned it on in this browser */
  get pushId() {
    const choice = JSON.parse(localStorage.getItem(pushChoice));
    return choice?.user === this.user ? choice.id : undefined;
  }

  /** Turns Web Push on, from a page under base. Call Notification.requestPermission first. */
  async enablePush() {
    await navigator.serviceWorker.register(new URL('worker.js', this.base));
    await this.#subscribe(await navigator.serviceWorker.ready);
  }

  /** Turns Web Push off. */
  async disablePush() {
    try {
      await this.request('DELETE', `push/subscriptions/${encodeURIComponent(this.pushId)}`);
    } catch (error) {
      if (error.status !== 404) throw error; // chat has already removed it
    }
    localStorage.removeItem(pushChoice);
    const worker = await navigator.serviceWorker.getRegistration(this.base);
    await (await worker?.pushManager.getSubscription())?.unsubscribe();
  }

  /**
   * Binds this browser's Web Push subscription to the current session, without a prompt. Call it
   * when a page loads, because a subscription ends with its session. If another user turned Web Push
   * on here, this cancels their subscription and closes their notifications.
   */
  async renewPush() {
    if (!localStorage.getItem(pushChoice)) return;
    const worker = await navigator.serviceWorker?.getRegistration(this.base);
    if (!worker || globalThis.Notification?.permission !== 'granted') {
      localStorage.removeItem(pushChoice);
    } else if (this.pushId) {
      await this.#subscribe(worker);
    } else {
      await (await worker.pushManager.getSubscription())?.unsubscribe();
      for (const notification of await worker.getNotifications()) notification.close();
    }
  }

  async #subscribe(worker) {
    const { key } = await this.request('GET', 'push/key');
    // subscribe returns the existing subscription if there is one (https://w3c.github.io/push-api/).
    const subscription = await worker.pushManager.subscribe({
      userVisibleOnly: true,
      applicationServerKey: key,
    });
    const { id } = await this.request('POST', 'push/subscriptions', subscription);
    localStorage.setItem(pushChoice, JSON.stringify({ user: this.user, id }));
  }

  /** Follows the stream until stop. */
  start() {
    document.addEventListener('visibilitychange', this.#shown);
    if (!navigator.locks) {
      // an old browser, or a page that came by http from another machine: each tab has a stream while it is shown
      this.#turn = new AbortController();
      this.#follow(this.#turn.signal);
      return;
    }
    this.#channel = new BroadcastChannel(this.#name);
    this.#channel.onmessage = ({ data: [type, data] }) => {
      this.#served ||= data?.reader === 'shown';
      this.#hear(type, data);
    };
    this.#lead();
    this.#ask();
  }

  stop() {
    document.removeEventListener('visibilitychange', this.#shown);
    this.#yield();
    this.#channel?.close();
    this.#channel = undefined;
    Object.assign(this, { position: '', connection: 'connecting' }); // others may go on, and will not say what was missed meanwhile
  }

  get #name() {
    return `chat ${this.base} ${this.user}`;
  }

  // Reads the stream when it is this tab's turn, or takes the turn of another.
  async #lead(steal = false) {
    this.#turn?.abort();
    const { signal } = (this.#turn = new AbortController());
    try {
      await navigator.locks.request(this.#name, steal ? { steal } : { signal }, () =>
        this.#follow(signal),
      );
    } catch {
      // another tab took the turn, or it is no longer wanted
      if (signal.aborted) return;
      this.#yield();
      this.#lead();
    }
  }

  #yield() {
    this.#turn.abort();
    this.#hangUp?.();
    this.#wake?.();
    this.#hangUp = undefined;
  }

  // Asks the tab that reads how things are. Browsers slow down and freeze tabs that nobody sees, on telephones within moments: one that is shown
  // takes the turn of one that is not, or does not answer.
  #ask() {
    this.#served = false;
    this.#channel.postMessage(['hello']);
    setTimeout(() => {
      if (this.#channel && !this.#served && !this.#hangUp && !document.hidden) this.#lead(true);
    }, readerMax);
  }

  #shown = () => {
    if (document.hidden) return navigator.locks || this.#hangUp?.();
    this.wake();
    if (this.#channel) this.#ask();
  };

  /** Ends the wait for the next try, as when the network is back. */
  wake() {
    this.#tell('wake');
  }

  #tell(type, data) {
    this.#hear(type, data);
    this.#channel?.postMessage([type, data]);
  }

  // What the tab that reads the stream tells the others and itself, and what they ask it.
  #hear(type, data) {
    if (type === 'wake') return data && data !== this.#wait ? undefined : this.#wake?.();
    if (type === 'hello') {
      const { position, connection, online } = this,
        reader = document.hidden ? 'hidden' : 'shown';
      if (this.#hangUp)
        this.#channel.postMessage(['state', { position, connection, online, reader }]);
      return;
    }
    if (type === 'state') return this.#change(data);
    if (type === 'presence')
      data.online ? this.online.add(data.user) : this.online.delete(data.user);
    if (type === 'reset') for (const room of this.#rooms.values()) room.forget();
    if (type === 'member' && data.user === this.user && !data.joined)
      this.#rooms.get(data.room)?.forget(); // until I am back, nothing comes
    this.#emit(type, data);
    if (type === 'message' || type === 'edited') this.#rooms.get(data.room)?.learn(data);
    if (type === 'deleted') this.#rooms.get(data.room)?.remove(data.id, data.stays);
    this.#emit('change');
  }

  #change({ wait, reader, ...state }) {
    const first = this.position === '' && Boolean(state.position),
      before = this.connection;
    Object.assign(this, state);
    if (wait) setTimeout(() => this.#tell('wake', wait), wait); // in all tabs, as browsers slow down the timers of those that nobody sees
    if (this.position || wait) this.#begin();
    if (this.connection !== before) this.#emit('connection', this.connection);
    if (first) this.#hear('reset');
    this.#emit('change');
  }

  #emit(type, detail) {
    this.dispatchEvent(new CustomEvent(type, { detail }));
  }

  async #follow(signal) {
    for (let failures = 0; !signal.aborted; failures++) {
      while (!navigator.locks && document.hidden && !signal.aborted)
        await new Promise((done) => {
          this.#wake = done;
        });
      try {
        await this.#read(() => {
          failures = -1;
        });
      } catch (error) {
        if (error.status === 401) return this.#tell('signedout');
        if (error.code === 'position-invalid') this.#tell('state', { position: '' });
        if (error.status && !error.retryable) this.#tell('refused', error.message);
      }
      if (signal.aborted) return;
      const woken = new Promise((done) => {
        this.#wake = done;
      });
      this.#wait =
        Math.min(this.#retry * 2 ** Math.min(Math.max(failures, 0), 6), retryMax) *
        (0.5 + Math.random());
      this.#tell('state', { connection: 'waiting', wait: this.#wait });
      await woken;
    }
  }

  // It is read by fetch, and not by an EventSource: that can send no token, does not tell why it fails, nor that nothing comes any more.
  async #read(opened) {
    const gone = new AbortController();
    this.#hangUp = () => gone.abort();
    let silence = setTimeout(this.#hangUp, answerMax);
    try {
      const headers = {
        Accept: 'text/event-stream, application/problem+json',
        ...(this.position && { 'Last-Event-ID': this.position }),
      };
      const answer = await this.#fetch('stream', { headers, signal: gone.signal });
      if (!answer.ok) throw await refusal(answer);
      opened();
      this.#tell('state', { connection: 'live', online: new Set() }); // who is there comes next
      const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
      const feed = eventParser({
        event: (type, data) => this.#tell(type, JSON.parse(data)),
        retry: (ms) => {
          this.#retry = ms;
        },
        position: (id) => {
          if (id && id !== this.position) this.#tell('state', { position: id, connection: 'live' });
        },
      });
      for (let part = await reader.read(); !part.done; part = await reader.read()) {
        clearTimeout(silence);
        silence = setTimeout(this.#hangUp, silenceMax);
        feed(part.value);
      }
    } finally {
      clearTimeout(silence);
    }
  }
}

const lost = () =>
  Object.assign(new Error('The server did not answer.'), { status: 0, retryable: true, wait: 0 });

async function refusal(answer) {
  const problem = await answer.json().catch(() => ({}));
  return Object.assign(
    new Error(problem.detail || problem.title || `The server answered ${answer.status}.`),
    {
      status: answer.status,
      code: problem.code,
      retryable: problem.retryable ?? answer.status >= 502,
      wait: 1_000 * (Number(answer.headers.get('Retry-After')) || 0),
    },
  );
}

/** A room's messages, as far as they were fetched or came live. What is to be sent stays in `pending` until it is answered. */
export class Room {
  /** @type {Map<string, Message>} all that was heard of */ known = new Map();
  /** @type {string | undefined} id from which on all messages are known; '' at the first one, undefined before older */ floor;
  /** @type {Message | undefined} the newest one */ last;
  /** @type {Pending[]} oldest first */ pending = [];
  loading = false;
  #chat;
  #sent = Promise.resolve();
  #sending = false;
  #unsettled = new Set();

  constructor(chat, id) {
    this.#chat = chat;
    this.id = id;
  }

  /** @returns {Message[]} from the floor on, by id: a late one is at its place */
  get messages() {
    if (this.floor === undefined) return [];
    return [...this.known.values()]
      .filter((m) => m.id >= this.floor && !this.#unsettled.has(m.id))
      .sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  /**
   * Takes a message in, unless a newer state of it is known, and tells whether it is new here.
   * @param {Message} message @returns {boolean}
   */
  learn(message) {
    const known = this.known.get(message.id);
    if (
      known &&
      (known.deleted || (!message.deleted && (known.edited_at ?? '') > (message.edited_at ?? '')))
    )
      return false;
    // While something is being sent, a message of mine may be just that. The answer says which one it is: until then pending stands for it.
    if (!known && this.#sending && message.from === this.#chat.user)
      this.#unsettled.add(message.id);
    this.known.set(message.id, message);
    if (!this.last || message.id >= this.last.id) this.last = message;
    return !known;
  }

  /** @param {string} id @param {string} [stays] the message of which it was a second copy */
  remove(id, stays) {
    const known = this.known.get(id);
    if (stays) this.known.delete(id);
    else if (known) this.learn({ ...known, deleted: true });
  }

  forget() {
    Object.assign(this, { known: new Map(), floor: undefined, loading: false });
  }

  /** Fetches the newest messages, and then those before them. */
  async older(limit = 50) {
    await this.#chat.begun;
    if (this.loading || this.floor === '') return;
    this.loading = true;
    const { known } = this;
    try {
      const page = await this.#chat.request(
        'GET',
        `rooms/${this.id}/messages?limit=${limit}${this.floor ? '&before=' + this.floor : ''}`,
      );
      if (known !== this.known) return; // it was all forgotten meanwhile
      page.items.forEach((m) => this.learn(m));
      this.floor = page.next === undefined ? '' : page.items[0].id;
    } finally {
      if (known === this.known) this.loading = false;
    }
  }

  /**
   * Sends a text. Those of a room go out in order, each under its own key until it is answered: however often it is tried, it is sent once.
   * @param {string} text @param {string} [replyTo] id of a message
   */
  send(text, replyTo) {
    const item = /** @type {Pending} */ ({ key: newKey(), text, reply_to: replyTo });
    this.pending.push(item);
    this.deliver(item);
  }

  /** Tries again what has failed. @param {Pending} item */
  deliver(item) {
    item.state = 'sending';
    this.#sent = this.#sent
      .then(() => this.#post(item))
      .then(() => this.#chat.dispatchEvent(new CustomEvent('change')));
  }

  /** Gives up what has failed. @param {Pending} item */
  discard(item) {
    this.pending = this.pending.filter((other) => other !== item);
  }

  async #post(item) {
    this.#sending = true;
    for (let attempt = 1; item.state === 'sending'; attempt++) {
      try {
        const message = await this.#chat.request(
          'POST',
          `rooms/${this.id}/messages`,
          { text: item.text, reply_to: item.reply_to },
          item.key,
        );
        this.discard(item);
        this.learn(message);
        break;
      } catch (error) {
        if (!error.retryable || attempt === sendTries)
          Object.assign(item, { state: 'failed', error: error.message });
        else await sleep(Math.max(error.wait, 400 * 2 ** attempt * (0.5 + Math.random())));
      }
    }
    this.#sending = false;
    this.#unsettled.clear();
  }
}

/**
 * Returns a function that takes a stream's text, cut anywhere, and calls on.event(type, data), on.position(id) and on.retry(ms)
 * (https://html.spec.whatwg.org/multipage/server-sent-events.html#event-stream-interpretation).
 */
export function eventParser(on) {
  let rest = '',
    afterCR = false,
    type = '',
    data = [],
    id = '';
  const field = (name, value) => {
    if (name === 'event') type = value;
    else if (name === 'data') data.push(value);
    else if (name === 'id' && !value.includes('\0')) id = value;
    else if (name === 'retry' && /^[0-9]+$/.test(value)) on.retry(Number(value));
  };
  const line = (text) => {
    if (text === '') {
      on.position(id);
      if (data.length) on.event(type || 'message', data.join('\n'));
      ((type = ''), (data = []));
      return;
    }
    const colon = text.indexOf(':');
    if (colon < 0) field(text, '');
    else if (colon > 0) field(text.slice(0, colon), text.slice(colon + 1).replace(/^ /, ''));
  };
  return (text) => {
    if (text === '') return;
    if (afterCR && text[0] === '\n') text = text.slice(1);
    afterCR = text === '' ? false : text.endsWith('\r');
    const lines = (rest + text).split(/\r\n|\r|\n/);
    rest = lines.pop();
    lines.forEach(line);
  };
}

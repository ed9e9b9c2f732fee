/**
 * A chat client for web pages. It needs no build step:
 *
 *     import { Chat } from '/chat/client.js';
 *     const chat = new Chat({ base: '/chat/', user: 'minji' }); // the user from GET /chat/whoami
 *     const room = chat.room('0skt8nek401vb');
 *     chat.addEventListener('change', () => show(room.messages, room.pending));
 *     chat.start();
 *     await room.older(); // call it again to load earlier messages
 *     room.send('안녕하세요');
 *
 * @typedef {{id: string, room: string, from: string, text: string, at: string, reply_to?: string,
 *   edited_at?: string, deleted?: boolean, type?: string, data?: any,
 *   attachments?: {url: string, type: string, size: number}[]}} Message
 * @typedef {{key: string, text: string, reply_to?: string, state: 'sending' | 'failed',
 *   error?: string, refusal?: Refusal}} Pending A message that the server has not acknowledged
 *   yet. After a failure, `refusal` is the error and `error` is its message.
 * @typedef {Error & {status: number, code?: string, retryable: boolean, wait: number}} Refusal
 *   The error of a failed request. `status` is 0 if there was no response. `wait` is the server's
 *   Retry-After in milliseconds, or 0.
 */

const answerMax = 15_000; // request timeout, in ms
const silenceMax = 45_000; // idle timeout of the stream, in ms; the server writes every 15 s
const retryMax = 30_000; // limit of the reconnection delay before jitter, in ms
const sendTries = 5;
const readerMax = 2_000; // how long to wait for the reading tab to report that it is visible, in ms
const pushChoice = 'push'; // localStorage key for the user who enabled Web Push and the subscription

const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

/** @returns {string} a new random idempotency key */
export const newKey = () =>
  Array.from(crypto.getRandomValues(new Uint8Array(16)), (b) =>
    b.toString(16).padStart(2, '0'),
  ).join('');

/**
 * One user's connection to chat. It dispatches every event of the stream, with the data in `detail`
 * (see GET /stream in /openapi.yaml), and these additional events:
 *
 * - `change`: the state may have changed, so render again.
 * - `connection`: the `connection` property changed. `detail` is its new value.
 * - `reset`: fetch rooms and history again. This also fires when the stream first opens.
 * - `refused`: the server rejected the stream. `detail` is the error message.
 * - `signedout`: the user has to log in.
 *
 * With HTTP/1.1, browsers allow only six connections to a host, and each stream uses one. All tabs
 * therefore share one stream. A visible tab holds a Web Lock (https://w3c.github.io/web-locks/),
 * reads the stream, and forwards the events to the other tabs on a BroadcastChannel
 * (https://html.spec.whatwg.org/multipage/web-messaging.html#broadcasting-to-other-browsing-contexts).
 */
export class Chat extends EventTarget {
  /** The last position in the stream, or '' until the stream has opened. */
  position = '';
  /** @type {'connecting' | 'live' | 'waiting'} */ connection = 'connecting';
  /** @type {Set<string>} the users who are online */ online = new Set();
  #begin;
  /**
   * Resolves when the stream has opened, or when the first attempt has failed. Fetch data only
   * after this, so that there is no gap between that data and the live events.
   */
  begun = new Promise((done) => {
    this.#begin = done;
  });
  /** @type {Map<string, Room>} */ #rooms = new Map();
  #channel;
  #turn;
  #wake;
  #hangUp;
  #served = false; // whether another visible tab is reading the stream
  #retry = 1_000; // base reconnection delay in ms, which the server can change
  #wait; // delay before the next attempt, in ms

  /**
   * @param {object} options
   * @param {string} options.user the username; in development mode, chat trusts it without a token
   * @param {string} [options.base] the URL of chat, with a trailing slash
   * @param {(refused: boolean) => string | Promise<string>} [options.token] returns an access
   *   token, for pages without a session cookie. `refused` is true if the last token was rejected.
   */
  constructor({ user, base = './', token }) {
    super();
    this.user = user;
    this.base = new URL(base, document.baseURI);
    this.token = token;
  }

  /**
   * Returns the room with the given ID. Repeated calls return the same object.
   * @param {string} id
   * @returns {Room}
   */
  room(id) {
    if (!this.#rooms.has(id)) this.#rooms.set(id, new Room(this, id));
    return this.#rooms.get(id);
  }

  /**
   * Sends a request to the chat API. On failure, it rejects with a Refusal whose message you can
   * show to the user.
   * @param {string} method
   * @param {string} path relative to `base`
   * @param {any} [body] sent as JSON
   * @param {string} [key] the idempotency key
   * @returns {Promise<any>} the parsed JSON of the response, or null if it has none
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

  /** @returns {string | undefined} the subscription ID, if this user enabled Web Push here */
  get pushId() {
    const choice = JSON.parse(localStorage.getItem(pushChoice));
    return choice?.user === this.user ? choice.id : undefined;
  }

  /** Turns Web Push on. The page must be under `base`. Call Notification.requestPermission first. */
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

  /** Opens the stream, and reconnects as needed until you call `stop`. */
  start() {
    document.addEventListener('visibilitychange', this.#shown);
    if (!navigator.locks) {
      // Web Locks are missing in old browsers and on insecure origins. Each visible tab then has
      // its own stream.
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

  /** Stops receiving events in this tab. */
  stop() {
    document.removeEventListener('visibilitychange', this.#shown);
    this.#yield();
    this.#channel?.close();
    this.#channel = undefined;
    // Other tabs may continue, and they will not replay the events that this tab misses.
    Object.assign(this, { position: '', connection: 'connecting' });
  }

  get #name() {
    return `chat ${this.base} ${this.user}`;
  }

  // Waits for the lock, or steals it from another tab, and then reads the stream.
  async #lead(steal = false) {
    this.#turn?.abort();
    const { signal } = (this.#turn = new AbortController());
    try {
      await navigator.locks.request(this.#name, steal ? { steal } : { signal }, () =>
        this.#follow(signal),
      );
    } catch {
      // Another tab stole the lock, or this tab no longer wants it.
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

  // Requests the current state from the tab that reads the stream. Browsers throttle and freeze
  // hidden tabs, very quickly on phones. A visible tab therefore steals the lock if the reading tab
  // is hidden or does not respond.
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

  /** Reconnects immediately if the stream is waiting to retry. Call it when the network is back. */
  wake() {
    this.#tell('wake');
  }

  #tell(type, data) {
    this.#hear(type, data);
    this.#channel?.postMessage([type, data]);
  }

  // Handles a message from this tab or from another one.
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
      this.#rooms.get(data.room)?.forget(); // no events arrive until the user rejoins
    this.#emit(type, data);
    if (type === 'message' || type === 'edited') this.#rooms.get(data.room)?.learn(data);
    if (type === 'deleted') this.#rooms.get(data.room)?.remove(data.id, data.stays);
    this.#emit('change');
  }

  #change({ wait, reader, ...state }) {
    const first = this.position === '' && Boolean(state.position),
      before = this.connection;
    Object.assign(this, state);
    // Every tab sets this timer, because browsers throttle the timers of hidden tabs.
    if (wait) setTimeout(() => this.#tell('wake', wait), wait);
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

  // Reads the stream with fetch. An EventSource cannot send a token, does not report why it failed,
  // and does not detect a stalled connection.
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
      this.#tell('state', { connection: 'live', online: new Set() }); // presence events follow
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
  Object.assign(new Error('The server did not respond.'), { status: 0, retryable: true, wait: 0 });

async function refusal(answer) {
  const problem = await answer.json().catch(() => ({}));
  return Object.assign(
    new Error(problem.detail || problem.title || `The server returned status ${answer.status}.`),
    {
      status: answer.status,
      code: problem.code,
      retryable: problem.retryable ?? answer.status >= 502,
      wait: 1_000 * (Number(answer.headers.get('Retry-After')) || 0),
    },
  );
}

/** The messages of one room that have been fetched or received live. Get it from `Chat.room`. */
export class Room {
  /** @type {Map<string, Message>} every message that this client has received, by ID */
  known = new Map();
  /**
   * The ID from which the history is complete. It is '' if the entire history is loaded, and
   * undefined until `older` has loaded the first page.
   * @type {string | undefined}
   */
  floor;
  /** @type {Message | undefined} the newest message */ last;
  /** @type {Pending[]} outgoing messages that are not acknowledged yet, oldest first */
  pending = [];
  /** Whether `older` is fetching a page. */
  loading = false;
  #chat;
  #sent = Promise.resolve();
  #sending = false;
  #unsettled = new Set();

  constructor(chat, id) {
    this.#chat = chat;
    this.id = id;
  }

  /** @returns {Message[]} the messages from `floor` onward, sorted by ID */
  get messages() {
    if (this.floor === undefined) return [];
    return [...this.known.values()]
      .filter((m) => m.id >= this.floor && !this.#unsettled.has(m.id))
      .sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  /**
   * Stores a message, unless the room already has a newer version of it.
   * @param {Message} message
   * @returns {boolean} whether the message was unknown before
   */
  learn(message) {
    const known = this.known.get(message.id);
    if (
      known &&
      (known.deleted || (!message.deleted && (known.edited_at ?? '') > (message.edited_at ?? '')))
    )
      return false;
    // During a send, a new message from this user may be the pending one. Hide it until the
    // response arrives, so that it is not shown twice.
    if (!known && this.#sending && message.from === this.#chat.user)
      this.#unsettled.add(message.id);
    this.known.set(message.id, message);
    if (!this.last || message.id >= this.last.id) this.last = message;
    return !known;
  }

  /**
   * Marks a message as deleted, or drops it if it is a duplicate.
   * @param {string} id
   * @param {string} [stays] the ID of the original, if the message is a duplicate
   */
  remove(id, stays) {
    const known = this.known.get(id);
    if (stays) this.known.delete(id);
    else if (known) this.learn({ ...known, deleted: true });
  }

  /** Discards the loaded history. Pending messages are not affected. */
  forget() {
    Object.assign(this, { known: new Map(), floor: undefined, loading: false });
  }

  /** Fetches the newest messages on the first call, and the previous page on each later call. */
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
      if (known !== this.known) return; // forget was called during the request
      page.items.forEach((m) => this.learn(m));
      this.floor = page.next === undefined ? '' : page.items[0].id;
    } finally {
      if (known === this.known) this.loading = false;
    }
  }

  /**
   * Adds a message to `pending` and sends it. The messages of a room are sent in order. Each has
   * its own idempotency key, so retries do not create duplicates.
   * @param {string} text
   * @param {string} [replyTo] the ID of the message to reply to
   */
  send(text, replyTo) {
    const item = /** @type {Pending} */ ({ key: newKey(), text, reply_to: replyTo });
    this.pending.push(item);
    this.deliver(item);
  }

  /**
   * Retries a pending message that has failed.
   * @param {Pending} item
   */
  deliver(item) {
    item.state = 'sending';
    this.#sent = this.#sent
      .then(() => this.#post(item))
      .then(() => this.#chat.dispatchEvent(new CustomEvent('change')));
  }

  /**
   * Removes a failed message from `pending`.
   * @param {Pending} item
   */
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
          Object.assign(item, { state: 'failed', error: error.message, refusal: error });
        else await sleep(Math.max(error.wait, 400 * 2 ** attempt * (0.5 + Math.random())));
      }
    }
    this.#sending = false;
    this.#unsettled.clear();
  }
}

/**
 * Returns a parser for Server-Sent Events. Call it with each chunk of the stream's text, which may
 * be split anywhere. It calls on.event(type, data), on.position(id) and on.retry(ms)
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

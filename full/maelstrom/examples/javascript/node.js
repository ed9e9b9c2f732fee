// This module implements the protocol for the other nodes in this directory. A node passes its
// request handlers to run, and sends its own requests with rpc:
//
//   const { rpc, run } = require("./node.js");
//
//   run({ read: async () => ({ type: "read_ok", value: (await rpc("lin-kv", { type: "read", key: "x" })).value }) });
//
// If a handler throws an RPCError, the client gets that error as the reply. If it throws a
// TimeoutError, the client gets no reply, because the outcome is unknown.
const readline = require("node:readline");
const { isDeepStrictEqual } = require("node:util");

const TIMEOUT_MS = 2000;

const self = { id: undefined, all: [] };
const waiting = new Map(); // the callback for each pending request, by msg_id
let lastId = Date.now() * 1000; // avoids the msg_ids of an earlier process that was killed

// An RPCError is an error reply. It means that the request had no effect.
class RPCError extends Error {
  constructor(code, text) {
    super(text);
    this.code = code;
  }
}

class TimeoutError extends Error {}

function send(dest, body) {
  console.log(JSON.stringify({ src: self.id, dest, body }));
}

// rpc sends a request to a node or service, and returns the reply. It throws an RPCError for an error
// reply, and a TimeoutError if no reply arrives.
async function rpc(dest, body) {
  lastId += 1;
  const id = lastId;
  const response = await new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new TimeoutError(`${dest} did not reply`)), TIMEOUT_MS);
    waiting.set(id, (reply) => {
      clearTimeout(timer);
      resolve(reply);
    });
    send(dest, { ...body, msg_id: id });
  }).finally(() => waiting.delete(id));
  if (response.type === "error") throw new RPCError(response.code, response.text);
  return response;
}

// update atomically changes a key of lin-kv, and retries if another node changed it first.
// change(value) returns the new value, and a result for update to return. If the key does not exist,
// change gets the value empty.
async function update(key, empty, change) {
  for (;;) {
    const value = await rpc("lin-kv", { type: "read", key }).then((reply) => reply.value, onRPCError(empty));
    const [next, result] = change(structuredClone(value));
    if (isDeepStrictEqual(next, value)) return result;
    const request = { type: "cas", key, from: value, to: next, create_if_not_exists: true };
    if (await rpc("lin-kv", request).then(() => true, onRPCError(false))) return result;
  }
}

// onRPCError returns a rejection handler that turns an RPCError into value, and rethrows other errors.
function onRPCError(value) {
  return (error) => {
    if (error instanceof RPCError) return value;
    throw error;
  };
}

async function handleRequest(handler, src, body) {
  let reply;
  try {
    reply = await handler(body);
  } catch (error) {
    if (error instanceof TimeoutError) return;
    if (!(error instanceof RPCError)) throw error;
    reply = { type: "error", code: error.code, text: error.message };
  }
  if (reply && body.msg_id) send(src, { ...reply, in_reply_to: body.msg_id });
}

// run handles messages until stdin is closed. handlers maps each message type to a function that
// gets the body of a request and returns the body of the reply.
function run(handlers) {
  const input = readline.createInterface({ input: process.stdin });
  input.on("line", (line) => {
    const { src, body } = JSON.parse(line);
    if (waiting.has(body.in_reply_to)) {
      waiting.get(body.in_reply_to)(body);
    } else if (body.type === "init") {
      self.id = body.node_id;
      self.all = body.node_ids;
      send(src, { type: "init_ok", in_reply_to: body.msg_id });
    } else if (body.type in handlers) {
      handleRequest(handlers[body.type], src, body);
    }
  });
  input.on("close", () => process.exit());
}

module.exports = { KEY_DOES_NOT_EXIST: 20, PRECONDITION_FAILED: 22, RPCError, onRPCError, rpc, run, self, send, update };

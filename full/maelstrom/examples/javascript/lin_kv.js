#!/usr/bin/env node
// A linearizable store that forwards every request to the linearizable service lin-kv.
const { rpc, run } = require("./node.js");

async function forward({ msg_id, ...request }) {
  const { in_reply_to, ...reply } = await rpc("lin-kv", request);
  return reply;
}

run({ read: forward, write: forward, cas: forward });

#!/usr/bin/env node
// A Kafka-style log that stores each offset as a write-once key in lin-kv. If two nodes try the same
// offset, the second one moves on to the next.
const { onRPCError, rpc, run, update } = require("./node.js");

const MAX_POLL_MESSAGES = 10; // per key and poll

const nextOffsets = new Map(); // for each key, the first offset that may be free; avoids failed attempts

// readMessages returns a log's [offset, message] pairs, starting at an offset.
async function readMessages(key, offset) {
  const found = [];
  for (let next = offset; found.length < MAX_POLL_MESSAGES; next++) {
    const reply = await rpc("lin-kv", { type: "read", key: [key, next] }).catch(onRPCError(null));
    if (!reply) break;
    found.push([next, reply.value]);
  }
  return found;
}

run({
  async send({ key, msg }) {
    for (let offset = nextOffsets.get(key) ?? 0; ; offset++) {
      const request = { type: "cas", key: [key, offset], from: null, to: msg, create_if_not_exists: true };
      if (await rpc("lin-kv", request).catch(onRPCError(null))) {
        nextOffsets.set(key, Math.max(nextOffsets.get(key) ?? 0, offset + 1));
        return { type: "send_ok", offset };
      }
    }
  },
  async poll({ offsets }) {
    const msgs = {};
    for (const [key, offset] of Object.entries(offsets)) msgs[key] = await readMessages(key, offset);
    return { type: "poll_ok", msgs };
  },
  async commit_offsets({ offsets }) {
    for (const [key, offset] of Object.entries(offsets)) {
      await update(["committed", key], -1, (before) => [Math.max(before, offset)]);
    }
    return { type: "commit_offsets_ok" };
  },
  async list_committed_offsets({ keys }) {
    const offsets = {};
    for (const key of keys) {
      const offset = await update(["committed", key], -1, (before) => [before, before]);
      if (offset >= 0) offsets[key] = offset;
    }
    return { type: "list_committed_offsets_ok", offsets };
  },
});

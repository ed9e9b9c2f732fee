#!/usr/bin/env node
// A broadcast node that survives partitions.
//
// It sends each new value to its neighbors immediately, and resends it every half second until they
// acknowledge it, so a lost message only causes a delay. It does not survive a kill. The values and
// the neighbors are only in memory, the topology is sent only once, and no node resends the values
// that the killed node had acknowledged.
const readline = require("node:readline");

const RETRY_MS = 500;

let nodeId;
let neighbors = [];
const values = new Set(); // in order of arrival
const acknowledged = new Map(); // for each neighbor, the values that it is known to have

function send(dest, body) {
  console.log(JSON.stringify({ src: nodeId, dest, body }));
}

// sendMissing sends each neighbor the values that it has not acknowledged.
function sendMissing() {
  for (const neighbor of neighbors) {
    const missing = [...values].filter((v) => !acknowledged.get(neighbor).has(v));
    if (missing.length > 0) send(neighbor, { type: "gossip", values: missing });
  }
}

// learn stores values, and forwards any new ones.
function learn(received) {
  const before = values.size;
  received.forEach((v) => values.add(v));
  if (values.size > before) sendMissing();
}

function markAcknowledged(neighbor, received) {
  received.forEach((v) => acknowledged.get(neighbor)?.add(v));
}

const handlers = {
  init(src, body) {
    nodeId = body.node_id;
    return { type: "init_ok" };
  },
  topology(src, body) {
    neighbors = body.topology[nodeId];
    neighbors.forEach((n) => acknowledged.set(n, new Set()));
    return { type: "topology_ok" };
  },
  broadcast(src, body) {
    learn([body.message]);
    return { type: "broadcast_ok" };
  },
  read() {
    return { type: "read_ok", messages: [...values] };
  },
  gossip(src, body) {
    markAcknowledged(src, body.values);
    send(src, { type: "gossip_ok", values: body.values });
    learn(body.values);
  },
  gossip_ok(src, body) {
    markAcknowledged(src, body.values);
  },
};

readline.createInterface({ input: process.stdin }).on("line", (line) => {
  const { src, body } = JSON.parse(line);
  const reply = handlers[body.type](src, body);
  if (reply) send(src, { ...reply, in_reply_to: body.msg_id });
});
setInterval(sendMissing, RETRY_MS);
process.stdin.on("end", () => process.exit());

#!/usr/bin/env node
// A grow-only set. Every half second, each node sends all its elements to the other nodes.
const { run, self, send } = require("./node.js");

const PERIOD_MS = 500;

const elements = new Set();

setInterval(() => {
  for (const other of self.all) {
    if (other !== self.id) send(other, { type: "merge", elements: [...elements] });
  }
}, PERIOD_MS);

run({
  add({ element }) {
    elements.add(element);
    return { type: "add_ok" };
  },
  read() {
    return { type: "read_ok", value: [...elements] };
  },
  merge(body) {
    body.elements.forEach((element) => elements.add(element));
  },
});

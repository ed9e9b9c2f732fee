#!/usr/bin/env node
// A node for g-counter and pn-counter that stores the sum in one key of lin-kv.
const { run, update } = require("./node.js");

run({
  async add({ delta }) {
    await update("sum", 0, (sum) => [sum + delta]);
    return { type: "add_ok" };
  },
  async read() {
    return { type: "read_ok", value: await update("sum", 0, (sum) => [sum, sum]) };
  },
});

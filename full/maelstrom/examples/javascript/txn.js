#!/usr/bin/env node
// A node for txn-list-append and txn-rw-register that stores the whole database as one value in lin-kv.
//
// Each transaction atomically replaces the state that the previous one left, so transactions are
// strictly serializable. This is simple, but slow.
const { run, update } = require("./node.js");

// apply runs one micro-operation on the database. It returns the operation, with the value for a read.
function apply(database, [f, key, value]) {
  if (f === "r") return [f, key, database[key] ?? null];
  if (f === "append") database[key] = [...(database[key] ?? []), value];
  else database[key] = value;
  return [f, key, value];
}

run({
  async txn(body) {
    const txn = await update("database", {}, (database) => {
      const results = body.txn.map((operation) => apply(database, operation));
      return [database, results];
    });
    return { type: "txn_ok", txn };
  },
});

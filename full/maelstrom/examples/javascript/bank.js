#!/usr/bin/env node
// A bank that stores its entire state as one value in lin-kv.
//
// The result of each request is stored under its ID. A repeated request gets the same reply, and
// moves no money.
const { PRECONDITION_FAILED, RPCError, run, update } = require("./node.js");

const EMPTY = { accounts: {}, holds: {}, results: {} };

const HOLD_TRANSITIONS = { capture: ["open", "captured"], void: ["open", "void"], refund: ["captured", "refunded"] }; // a hold's state before and after

const available = (account) => account.posted - account.held;

// pay moves money. It returns the reason for a rejection, or null on success.
function pay(payer, payee, amount) {
  if (available(payer) < amount) return "insufficient funds";
  payer.posted -= amount;
  payee.posted += amount;
  return null;
}

// applyRequest changes the books. It returns the reason for a rejection, or null on success.
function applyRequest({ accounts, holds }, request) {
  if (request.type === "transfer") return pay(accounts[request.from], accounts[request.to], request.amount);
  if (request.type === "hold") {
    if (available(accounts[request.from]) < request.amount) return "insufficient funds";
    accounts[request.from].held += request.amount;
    holds[request.id] = { from: request.from, to: request.to, amount: request.amount, state: "open" };
    return null;
  }
  const hold = holds[request.hold];
  const [before, after] = HOLD_TRANSITIONS[request.type];
  if (hold?.state !== before) return "there is no such hold";
  const [payer, payee] = [accounts[hold.from], accounts[hold.to]];
  let rejection = null;
  if (request.type === "refund") rejection = pay(payee, payer, hold.amount);
  else payer.held -= hold.amount;
  if (request.type === "capture") pay(payer, payee, hold.amount);
  if (!rejection) hold.state = after;
  return rejection;
}

async function applyOnce(request) {
  const rejection = await update("books", EMPTY, (books) => {
    if (!(request.id in books.results)) books.results[request.id] = applyRequest(books, request);
    return [books, books.results[request.id]];
  });
  if (rejection) throw new RPCError(PRECONDITION_FAILED, rejection);
  return { type: `${request.type}_ok` };
}

run({
  async open({ accounts }) {
    await update("books", EMPTY, (books) => {
      if (Object.keys(books.accounts).length === 0) { // every node gets this request
        for (const [name, posted] of Object.entries(accounts)) books.accounts[name] = { posted, held: 0 };
      }
      return [books];
    });
    return { type: "open_ok" };
  },
  async read() {
    return { type: "read_ok", balances: await update("books", EMPTY, (books) => [books, books.accounts]) };
  },
  transfer: applyOnce, hold: applyOnce, capture: applyOnce, void: applyOnce, refund: applyOnce,
});

#!/usr/bin/env python3
"""A bank that stores its entire state as one value in lin-kv.

The result of each request is stored under its ID. A repeated request gets the same reply, and moves
no money.
"""
from node import PRECONDITION_FAILED, RPCError, run, update

EMPTY = {"accounts": {}, "holds": {}, "results": {}}

# For each request on a hold: the state that the hold must have, and its state afterwards.
HOLD_TRANSITIONS = {
    "capture": ("open", "captured"),
    "void": ("open", "void"),
    "refund": ("captured", "refunded"),
}


def apply_request(books, request):
    """Changes the books. Returns the reason for a rejection, or None on success."""
    accounts, holds = books["accounts"], books["holds"]
    if request["type"] in ("transfer", "hold"):
        payer = accounts[request["from"]]
        if payer["posted"] - payer["held"] < request["amount"]:
            return "insufficient funds"
        if request["type"] == "transfer":
            payer["posted"] -= request["amount"]
            accounts[request["to"]]["posted"] += request["amount"]
        else:
            payer["held"] += request["amount"]
            holds[request["id"]] = {
                "from": request["from"],
                "to": request["to"],
                "amount": request["amount"],
                "state": "open",
            }
        return None
    hold = holds.get(request["hold"])
    before, after = HOLD_TRANSITIONS[request["type"]]
    if hold is None or hold["state"] != before:
        return "there is no such hold"
    payer, payee = accounts[hold["from"]], accounts[hold["to"]]
    if request["type"] == "refund":
        if payee["posted"] - payee["held"] < hold["amount"]:
            return "insufficient funds"
        payee["posted"] -= hold["amount"]
        payer["posted"] += hold["amount"]
    else:
        payer["held"] -= hold["amount"]
    if request["type"] == "capture":
        payer["posted"] -= hold["amount"]
        payee["posted"] += hold["amount"]
    hold["state"] = after
    return None


def apply_once(request):
    """Applies a request, unless its ID already has a result."""

    def change(books):
        if request["id"] not in books["results"]:
            books["results"][request["id"]] = apply_request(books, request)
        return books, books["results"][request["id"]]

    rejection = update("books", change, EMPTY)
    if rejection:
        raise RPCError(PRECONDITION_FAILED, rejection)
    return {"type": request["type"] + "_ok"}


def open_accounts(body):
    def change(books):
        if not books["accounts"]:  # every node gets this request
            books["accounts"] = {name: {"posted": amount, "held": 0} for name, amount in body["accounts"].items()}
        return books, None

    update("books", change, EMPTY)
    return {"type": "open_ok"}


def read(body):
    return {"type": "read_ok", "balances": update("books", lambda books: (books, books["accounts"]), EMPTY)}


run({
    "open": open_accounts,
    "read": read,
    "transfer": apply_once,
    "hold": apply_once,
    "capture": apply_once,
    "void": apply_once,
    "refund": apply_once,
})

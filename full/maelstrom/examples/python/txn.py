#!/usr/bin/env python3
"""A node for txn-list-append and txn-rw-register that stores the whole database as one value in lin-kv.

Each transaction atomically replaces the state that the previous one left, so transactions are
strictly serializable. This is simple, but slow.
"""
from node import run, update


def apply(database, micro_operations):
    """Runs a transaction. Returns the new database, and the operations with the values read."""
    results = []
    for f, key, value in micro_operations:
        name = str(key)  # a JSON object's keys are strings
        if f == "r":
            value = database.get(name)
        elif f == "append":
            database[name] = database.get(name, []) + [value]
        else:
            database[name] = value
        results.append([f, key, value])
    return database, results


def txn(body):
    return {"type": "txn_ok", "txn": update("database", lambda database: apply(database, body["txn"]), {})}


run({"txn": txn})

#!/usr/bin/env python3
"""A node for txn-list-append and txn-rw-register that keeps every version of the database, like Datomic.

Each value is written once to lin-kv under a unique name, and never changes. A version of the
database is such a value too, and maps each key to the name of its value. The root key holds the
name of the latest version. A transaction saves its writes as new values, and then replaces the root
with a cas. If another transaction changed the root first, it starts again. Transactions can
therefore run concurrently, and none of them sees a part of another.

The first node to start creates the empty version. It does so before it replies to init, so no client
request can arrive earlier.
"""
import functools
import itertools
import time

import node
from node import RPCError, rpc, run

ROOT = "root"
name_counter = itertools.count(time.time_ns() // 1000)  # avoids the names of an earlier process that was killed


def save(value):
    name = f"{node.node_id}/{next(name_counter)}"
    rpc("lin-kv", {"type": "write", "key": name, "value": value})
    return name


@functools.cache
def load(name):
    return rpc("lin-kv", {"type": "read", "key": name})["value"]


def swap_root(old, new):
    """Changes the root from old to new. Returns False if the root is no longer old."""
    try:
        rpc("lin-kv", {"type": "cas", "key": ROOT, "from": old, "to": new, "create_if_not_exists": True})
        return True
    except RPCError:
        return False


def init(_):
    swap_root(None, save({}))
    return {"type": "init_ok"}


def txn(body):
    while True:
        root = rpc("lin-kv", {"type": "read", "key": ROOT})["value"]
        version = dict(load(root))
        results = []
        for f, key, value in body["txn"]:
            name = str(key)  # a JSON object's keys are strings
            stored = load(version[name]) if name in version else None
            if f == "r":
                value = stored
            elif f == "append":
                version[name] = save((stored or []) + [value])
            else:
                version[name] = save(value)
            results.append([f, key, value])
        read_only = version == load(root)
        if read_only or swap_root(root, save(version)):
            return {"type": "txn_ok", "txn": results}


run({"init": init, "txn": txn})

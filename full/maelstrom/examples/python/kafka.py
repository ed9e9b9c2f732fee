#!/usr/bin/env python3
"""A Kafka-style log that stores each offset as a write-once key in lin-kv.

If two nodes try the same offset, the second one moves on to the next.
"""
from node import RPCError, rpc, run, update

MAX_POLL_MESSAGES = 10  # per key and poll

next_offsets = {}  # for each key, the first offset that may be free; avoids failed attempts


def send(body):
    key = body["key"]
    offset = next_offsets.get(key, 0)
    while True:
        try:
            rpc("lin-kv", {"type": "cas", "key": [key, offset], "from": None, "to": body["msg"], "create_if_not_exists": True})
            next_offsets[key] = max(next_offsets.get(key, 0), offset + 1)
            return {"type": "send_ok", "offset": offset}
        except RPCError:
            offset += 1


def read_messages(key, offset):
    """Returns a log's [offset, message] pairs, starting at an offset."""
    found = []
    while len(found) < MAX_POLL_MESSAGES:
        try:
            found.append([offset, rpc("lin-kv", {"type": "read", "key": [key, offset]})["value"]])
        except RPCError:
            break
        offset += 1
    return found


def poll(body):
    return {"type": "poll_ok", "msgs": {key: read_messages(key, offset) for key, offset in body["offsets"].items()}}


def commit_offsets(body):
    for key, offset in body["offsets"].items():
        update(["committed", key], lambda before: (max(before, offset), None), -1)
    return {"type": "commit_offsets_ok"}


def list_committed_offsets(body):
    offsets = {key: update(["committed", key], lambda before: (before, before), -1) for key in body["keys"]}
    return {"type": "list_committed_offsets_ok", "offsets": {key: offset for key, offset in offsets.items() if offset >= 0}}


run({"send": send, "poll": poll, "commit_offsets": commit_offsets, "list_committed_offsets": list_committed_offsets})

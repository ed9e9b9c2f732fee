#!/usr/bin/env python3
"""The simplest broadcast node, which sends each new value to its neighbors once.

It works on a reliable network, but loses values during a partition. broadcast.py fixes that.
"""
import json
import sys

node_id = None
neighbors = []
values = []


def send(dest, body):
    print(json.dumps({"src": node_id, "dest": dest, "body": body}), flush=True)


def learn(value):
    if value not in values:
        values.append(value)
        for n in neighbors:
            send(n, {"type": "gossip", "value": value})


for line in sys.stdin:
    message = json.loads(line)
    src, body = message["src"], message["body"]
    reply = {"in_reply_to": body.get("msg_id"), "type": body["type"] + "_ok"}
    if body["type"] == "init":
        node_id = body["node_id"]
    elif body["type"] == "topology":
        neighbors = body["topology"][node_id]
    elif body["type"] == "broadcast":
        learn(body["message"])
    elif body["type"] == "read":
        reply["messages"] = values
    elif body["type"] == "gossip":
        learn(body["value"])
        continue  # gossip needs no reply
    send(src, reply)

#!/usr/bin/env python3
"""A node that generates unique IDs without talking to other nodes.

An ID consists of the node's name, its start time and a counter. The start time keeps IDs unique
after a restart, when the counter starts from 1 again.
"""
import json
import sys
import time

node_id = None
start_time = time.time_ns()
count = 0


def send(dest, body):
    print(json.dumps({"src": node_id, "dest": dest, "body": body}), flush=True)


for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    reply = {"in_reply_to": request["msg_id"]}
    if request["type"] == "init":
        node_id = request["node_id"]
        reply["type"] = "init_ok"
    else:
        count += 1
        reply["type"] = "generate_ok"
        reply["id"] = f"{node_id}-{start_time}-{count}"
    send(message["src"], reply)

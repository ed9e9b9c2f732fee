#!/usr/bin/env python3
"""A broadcast node that survives partitions.

It sends each new value to its neighbors immediately, and resends it every half second until they
acknowledge it, so a lost message only causes a delay. It does not survive a kill. The values and
the neighbors are only in memory, the topology is sent only once, and no node resends the values
that the killed node had acknowledged.
"""
import json
import sys
import threading

RETRY_SECONDS = 0.5

lock = threading.Lock()  # guards stdout and the variables below
node_id = None
neighbors = []
values = []  # in order of arrival
acknowledged = {}  # for each neighbor, the values that it is known to have


def send(dest, body):
    print(json.dumps({"src": node_id, "dest": dest, "body": body}), flush=True)


def send_missing():
    """Sends each neighbor the values that it has not acknowledged."""
    for neighbor in neighbors:
        missing = [v for v in values if v not in acknowledged[neighbor]]
        if missing:
            send(neighbor, {"type": "gossip", "values": missing})


def resend_forever():
    while True:
        threading.Event().wait(RETRY_SECONDS)
        with lock:
            send_missing()


def learn(received):
    """Stores values, and returns the new ones."""
    new_values = [v for v in received if v not in values]
    values.extend(new_values)
    return new_values


def handle(src, body):
    """Handles a message. Returns the body of the reply, or None if it needs no reply."""
    global node_id, neighbors
    kind = body["type"]
    if kind == "init":
        node_id = body["node_id"]
        return {"type": "init_ok"}
    if kind == "topology":
        neighbors = body["topology"][node_id]
        acknowledged.update({n: set() for n in neighbors})
        return {"type": "topology_ok"}
    if kind == "broadcast":
        if learn([body["message"]]):
            send_missing()
        return {"type": "broadcast_ok"}
    if kind == "read":
        return {"type": "read_ok", "messages": values}
    if kind == "gossip":
        new_values = learn(body["values"])
        if src in acknowledged:
            acknowledged[src].update(body["values"])
        send(src, {"type": "gossip_ok", "values": body["values"]})
        if new_values:
            send_missing()
        return None
    if kind == "gossip_ok" and src in acknowledged:
        acknowledged[src].update(body["values"])
    return None


threading.Thread(target=resend_forever, daemon=True).start()
for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    with lock:
        reply = handle(message["src"], request)
        if reply and "msg_id" in request:
            reply["in_reply_to"] = request["msg_id"]
            send(message["src"], reply)

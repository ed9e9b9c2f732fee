#!/usr/bin/env python3
"""A counter that stores its sum in one key of seq-kv.

An add reads the sum and replaces it with a cas, and retries if another node changed it first. If
seq-kv does not reply, the outcome is unknown, so the client gets no reply either. A read first
writes a unique value, because seq-kv may return a stale state, but never one that is older than
this node's last write.
"""
import json
import queue
import sys
import threading
import time

TIMEOUT_SECONDS = 1

lock = threading.Lock()  # guards stdout and the variables below
waiting = {}  # the queue for the reply to each pending request, by msg_id
last_id = time.time_ns() // 1000  # avoids the msg_ids of an earlier process that was killed
node_id = None


def send(dest, body):
    print(json.dumps({"src": node_id, "dest": dest, "body": body}), flush=True)


def rpc(body):
    """Sends a request to seq-kv and returns the reply. Raises queue.Empty after a timeout."""
    global last_id
    replies = queue.Queue()
    with lock:
        last_id += 1
        msg_id = last_id
        waiting[msg_id] = replies
        send("seq-kv", {**body, "msg_id": msg_id})
    try:
        return replies.get(timeout=TIMEOUT_SECONDS)
    finally:
        with lock:
            del waiting[msg_id]


def read_sum():
    return rpc({"type": "read", "key": "sum"}).get("value", 0)


def add(delta):
    while True:
        value = read_sum()
        answer = rpc({"type": "cas", "key": "sum", "from": value, "to": value + delta, "create_if_not_exists": True})
        if answer["type"] == "cas_ok":
            return {"type": "add_ok"}


def read():
    rpc({"type": "write", "key": "mark/" + node_id, "value": last_id})
    return {"type": "read_ok", "value": read_sum()}


def serve_clients():
    """Handles client requests one at a time."""
    while True:
        src, request = requests.get()
        try:
            reply = add(request["delta"]) if request["type"] == "add" else read()
        except queue.Empty:
            continue
        with lock:
            send(src, {**reply, "in_reply_to": request["msg_id"]})


requests = queue.Queue()
threading.Thread(target=serve_clients, daemon=True).start()
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    if "in_reply_to" in body:
        with lock:
            if body["in_reply_to"] in waiting:
                waiting[body["in_reply_to"]].put(body)
    elif body["type"] == "init":
        node_id = body["node_id"]
        with lock:
            send(message["src"], {"type": "init_ok", "in_reply_to": body["msg_id"]})
    else:
        requests.put((message["src"], body))

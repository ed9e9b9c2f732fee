"""Implements the protocol for the other nodes in this directory.

A node passes its request handlers to run, and sends its own requests with rpc:

    from node import rpc, run

    def read(body):
        return {"type": "read_ok", "value": rpc("lin-kv", {"type": "read", "key": "x"})["value"]}

    run({"read": read})

Each request is handled in its own thread, so a handler may block. If a handler raises an RPCError,
the client gets that error as the reply. If one of its own requests times out, the client gets no
reply, because the outcome is unknown. A handler for "init" may also call the services before it
returns init_ok.
"""
import itertools
import json
import queue
import sys
import threading
import time

TIMEOUT_SECONDS = 2

KEY_DOES_NOT_EXIST, PRECONDITION_FAILED = 20, 22

node_id = None
node_ids = []
stdout_lock = threading.Lock()
waiting = {}  # the queue for the reply to each pending request, by msg_id
msg_ids = itertools.count(time.time_ns() // 1000)  # avoids the msg_ids of an earlier process that was killed


class RPCError(Exception):
    """An error reply. It means that the request had no effect."""

    def __init__(self, code, text):
        super().__init__(text)
        self.code, self.text = code, text


def send(dest, body):
    with stdout_lock:
        print(json.dumps({"src": node_id, "dest": dest, "body": body}), flush=True)


def rpc(dest, body):
    """Sends a request to a node or service, and returns the reply.

    Raises RPCError for an error reply, and queue.Empty if no reply arrives in time.
    """
    msg_id = next(msg_ids)
    replies = queue.Queue()
    waiting[msg_id] = replies
    send(dest, {**body, "msg_id": msg_id})
    try:
        reply = replies.get(timeout=TIMEOUT_SECONDS)
    finally:
        del waiting[msg_id]
    if reply["type"] == "error":
        raise RPCError(reply["code"], reply.get("text", ""))
    return reply


def update(key, change, empty):
    """Atomically changes a key of lin-kv, and retries if another node changed it first.

    change(value) returns the new value and a result for update to return. If the key does not
    exist, change gets the value empty.
    """
    while True:
        try:
            value = rpc("lin-kv", {"type": "read", "key": key})["value"]
        except RPCError:
            value = empty
        new, result = change(json.loads(json.dumps(value)))  # a deep copy, which change may modify
        if new == value:
            return result
        try:
            rpc("lin-kv", {"type": "cas", "key": key, "from": value, "to": new, "create_if_not_exists": True})
            return result
        except RPCError:
            pass


def handle_request(handler, src, body):
    try:
        reply = handler(body)
    except RPCError as error:
        reply = {"type": "error", "code": error.code, "text": error.text}
    except queue.Empty:
        return
    if reply and "msg_id" in body:
        send(src, {**reply, "in_reply_to": body["msg_id"]})


def run(handlers):
    """Handles messages until stdin is closed.

    handlers maps each message type to a function that gets the body of a request and returns the
    body of the reply.
    """
    global node_id
    handlers = {"init": lambda body: {"type": "init_ok"}, **handlers}
    for line in sys.stdin:
        message = json.loads(line)
        src, body = message["src"], message["body"]
        if body["type"] == "init":
            node_id = body["node_id"]
            node_ids.extend(body["node_ids"])
        if body.get("in_reply_to") in waiting:
            waiting[body["in_reply_to"]].put(body)
        elif body["type"] in handlers:
            threading.Thread(target=handle_request, args=(handlers[body["type"]], src, body), daemon=True).start()

#!/usr/bin/env python3
"""A linearizable store that forwards every request to the linearizable service lin-kv."""
from node import rpc, run


def forward(body):
    reply = rpc("lin-kv", {name: value for name, value in body.items() if name != "msg_id"})
    return {name: value for name, value in reply.items() if name != "in_reply_to"}


run({"read": forward, "write": forward, "cas": forward})

#!/usr/bin/env python3
"""A grow-only set. Every half second, each node sends all its elements to the other nodes."""
import threading
import time

import node

PERIOD_SECONDS = 0.5

elements = set()


def add(body):
    elements.add(body["element"])
    return {"type": "add_ok"}


def read(body):
    return {"type": "read_ok", "value": sorted(elements)}


def merge(body):
    elements.update(body["elements"])


def gossip():
    while True:
        time.sleep(PERIOD_SECONDS)
        for other in node.node_ids:
            if other != node.node_id:
                node.send(other, {"type": "merge", "elements": sorted(elements)})


threading.Thread(target=gossip, daemon=True).start()
node.run({"add": add, "read": read, "merge": merge})

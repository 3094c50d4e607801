"""Uses the log over plain HTTP, across failovers. The nodes need FORWARD_TO_MASTER=true.

    shout_requests.py append TEXT...   appends each text to the stream "words"
    shout_requests.py consume          writes each word to "shouts" in capitals, exactly once
    shout_requests.py tail STREAM      prints the stream's messages as they are committed
    shout_requests.py deposit|withdraw ID ACCOUNT AMOUNT
                                       handles the command with this id once, and refuses an overdraft

RLOG_URL is a comma-separated list of nodes, and RLOG_TOKEN their token.
"""
import collections
import json
import os
import sys
import time
import uuid

import requests

nodes = collections.deque(os.environ.get("RLOG_URL", "http://127.0.0.1:8000").split(","))
session = requests.Session()
if "RLOG_TOKEN" in os.environ:
    session.headers["Authorization"] = f"Bearer {os.environ['RLOG_TOKEN']}"
LOST = (requests.ConnectionError, requests.Timeout, requests.exceptions.ChunkedEncodingError)


def call(method, path, accept=(), retry_seconds=60, **options):
    """Sends a request to the nodes in turn, until one gives a final answer."""
    deadline = time.monotonic() + retry_seconds
    while True:
        try:
            response = session.request(method, nodes[0] + path, timeout=5, allow_redirects=False, **options)
            if response.status_code < 300 or response.status_code in accept:
                return response
            failure = RuntimeError(response.text)
            if response.status_code not in (502, 503, 504):
                raise failure
        except LOST as error:
            failure = error
        if time.monotonic() > deadline:
            raise failure
        nodes.rotate()
        time.sleep(0.25)


def append(text):
    # Every attempt has the same id, so a retry cannot store a second entry.
    entry = {"id": str(uuid.uuid4()), "stream": "words", "message": text, "w": "majority"}
    return call("POST", "/messages", json=entry).json()


def tail(stream, start=1):
    """Yields each committed entry with its resume token, and leaves a node that is lost or stale."""
    query = {"stream": stream, "from": start, "committed": True, "positions": False}
    headers = {"Accept": "text/event-stream"}
    while True:
        try:
            with call("GET", "/messages", params=query, headers=headers, stream=True) as response:
                event = {}
                for line in response.iter_lines(chunk_size=None):
                    if line.startswith(b": stale"):
                        break
                    name, _, value = line.decode().partition(": ")
                    event[name] = value
                    if line:
                        continue
                    if event.get("event") == "reset":
                        raise RuntimeError(f"the log was trimmed or replaced: {event['data']}")
                    if "id" in event:
                        headers["Last-Event-ID"] = event["id"]
                    if "data" in event and "event" not in event:
                        yield json.loads(event["data"]), event["id"]
                    event = {}
        except LOST:
            pass
        nodes.rotate()
        time.sleep(0.25)


def consume(name="shouter"):
    """Commits each output with the position. A conflict means that the position has moved: start there."""
    while True:
        state = call("GET", f"/streams/{name}", params={"linearizable": True}).json()
        version = state["version"]
        for entry, token in tail("words", (state["position"] or 0) + 1):
            output = {"stream": "shouts", "message": entry["message"].upper()}
            position = {"stream": name, "expectedVersion": version, "position": entry["seq"]}
            lines = [output, {**position, "message": '{"stream":"words"}'}]
            body = "\n".join(json.dumps(line) for line in lines)
            headers = {"Content-Type": "application/x-ndjson", "Rlog-Holds": token}
            if not call("POST", "/messages?w=majority", accept=[409], data=body, headers=headers).ok:
                time.sleep(0.25)
                break
            version += 1


def book(command_id, account, amount):
    """A command handler: reads, decides, and appends unless the account has changed meanwhile."""
    while True:
        # With committed=true, a secondary could lack the last deposit, and the refusal would be wrong.
        entries = call("GET", "/messages", params={"stream": account, "linearizable": True}).json()
        # A repeated command is not decided again: the balance already includes it. The master answers
        # its append with the first receipt, or with id-conflict if the amount differs.
        is_repeated = any(entry["id"] == command_id for entry in entries)
        if not is_repeated and sum(int(entry["message"]) for entry in entries) + amount < 0:
            return "refused"
        event = {"id": command_id, "stream": account, "expectedVersion": len(entries), "message": str(amount)}
        response = call("POST", "/messages?w=majority", accept=[409], json=event)
        if response.ok:
            return "done"
        if response.json()["type"] != "/problems/wrong-expected-version":
            raise RuntimeError(response.text)


if __name__ == "__main__":
    command, *arguments = sys.argv[1:] or [None]
    if command == "append":
        for argument in arguments:
            print(append(argument)["seq"], flush=True)
    elif command == "tail" and len(arguments) == 1:
        for shown, _ in tail(arguments[0]):
            print(shown["message"], flush=True)
    elif command == "consume":
        consume()
    elif command in ("deposit", "withdraw") and len(arguments) == 3 and arguments[2].isdecimal():
        outcome = book(*arguments[:2], int(arguments[2]) * (1 if command == "deposit" else -1))
        print(outcome)
        sys.exit(outcome == "refused")
    else:
        sys.exit(__doc__)

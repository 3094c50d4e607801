"""Prints the headers of the first COUNT messages of a queue as JSON lines: python-amqp.py URL QUEUE COUNT [stream]."""
import json
import sys
from urllib.parse import unquote, urlparse

import amqp

url, queue, count = urlparse(sys.argv[1]), sys.argv[2], int(sys.argv[3])
vhost = unquote(url.path[1:]) or "/"
with amqp.Connection(f"{url.hostname}:{url.port}", url.username, url.password, virtual_host=vhost) as connection:
    channel = connection.channel()
    channel.basic_qos(0, count, False)
    messages = []
    arguments = {"x-stream-offset": "first"} if sys.argv[4:] == ["stream"] else None
    channel.basic_consume(queue, callback=messages.append, arguments=arguments)
    while len(messages) < count:
        connection.drain_events(timeout=30)
    for message in messages[:count]:
        print(json.dumps(message.headers))

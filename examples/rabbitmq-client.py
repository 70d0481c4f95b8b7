#!/usr/bin/python3
"""rabbitmq-client.py HOST TYPE: a client of "lincheck run queue", for a durable
queue of this type: classic or quorum.  It exits at the first error."""
import os, sys
import pika

host, queue_type = sys.argv[1:]
channel = pika.BlockingConnection(pika.ConnectionParameters(host)).channel()
channel.queue_declare("items", durable=True, arguments={"x-queue-type": queue_type})
channel.confirm_delivery()  # From now on, basic_publish waits for the broker.
persistent = pika.BasicProperties(delivery_mode=2)

for function, key, item in map(str.split, sys.stdin):
    if function == "enqueue":
        channel.basic_publish("", "items", item, persistent, mandatory=True)
        os.write(3, b"ok\n")
        continue
    delivery, _, body = channel.basic_get("items")
    if delivery is None:
        os.write(3, b"ok\n")
        continue
    # Report first: a crash after the acknowledgement would look like a loss.
    os.write(3, b"ok " + body + b"\n")
    channel.basic_ack(delivery.delivery_tag)

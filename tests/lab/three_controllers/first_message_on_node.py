"""Runs on a controller whose broker is the queue's leader, and stops that broker. A channel on another broker
then publishes its first message, and repeats until it is confirmed. Prints both outcomes.

    python3 -c THIS OWN_ADDRESS OTHER_ADDRESS THIRD_BROKER
"""

import configparser
import subprocess
import sys
import time
from urllib.parse import urlsplit

import amqp  # type: ignore[import-not-found]

QUEUE, PATIENCE_S = "first_message", 60.0


def channel_at(address: str) -> amqp.Channel:
    """Connect with Glance's account."""
    settings = configparser.ConfigParser(interpolation=None)
    settings.read("/etc/glance/glance-api.conf")
    account = urlsplit(settings["DEFAULT"]["transport_url"])
    connection = amqp.Connection(address, account.username, account.password, confirm_publish=True)
    connection.connect()
    return connection.channel()


def published(channel: amqp.Channel) -> str:
    try:
        channel.basic_publish(amqp.Message(b""), routing_key=QUEUE)
    except amqp.exceptions.MessageNacked:
        return "nacked"
    return "confirmed"


def do(*argv: str) -> None:
    subprocess.run(argv, check=True, capture_output=True, timeout=PATIENCE_S)


def main(own: str, other: str, third: str) -> None:
    channel_at(own).queue_declare(QUEUE, durable=True, auto_delete=False,
                                  arguments={"x-queue-type": "quorum"})
    do("rabbitmqctl", "--node", third, "eval", f"sys:suspend('%2F_{QUEUE}').")   # no election without it
    do("systemctl", "stop", "--no-block", "rabbitmq-server")
    do("systemctl", "kill", "--signal=KILL", "rabbitmq-server")
    try:
        channel = channel_at(other)
        print(published(channel))
    finally:
        do("rabbitmqctl", "--node", third, "eval", f"sys:resume('%2F_{QUEUE}').")
    end_s = time.monotonic() + PATIENCE_S
    while (outcome := published(channel)) == "nacked" and time.monotonic() < end_s:
        time.sleep(0.1)
    print(outcome)
    channel.queue_delete(QUEUE)


if __name__ == "__main__":
    main(*sys.argv[1:])

"""Clients with default settings. Runs on a controller: ``python3 -c THIS CASE ARGUMENTS``; prints JSON."""

import json
import logging
import os
import subprocess
import sys
import time

IDLE_S = 15   # a broker with a heartbeat of 3 s closes an idle connection after 6 to 9 s
TOPIC = "ordinary"


def rabbitmqctl(*words):
    listed = subprocess.run(["rabbitmqctl", "--quiet", "--formatter=json", *words], check=True,
                            capture_output=True, text=True)
    return json.loads(listed.stdout)


def rpc():
    """Make a call, stay idle, and call again. Reports the warnings logged and the queues declared."""
    import oslo_messaging
    from oslo_config import cfg

    logged = []
    handler = logging.Handler(logging.INFO)
    handler.emit = lambda record: logged.append(record.getMessage())
    logging.getLogger("oslo.messaging").addHandler(handler)
    logging.getLogger("oslo.messaging").setLevel(logging.INFO)
    cfg.CONF(["--config-file", "/etc/glance/glance-api.conf"])
    transport = oslo_messaging.get_rpc_transport(cfg.CONF)
    cfg.CONF.set_override("heartbeat_timeout_threshold", 60, group="oslo_messaging_rabbit")
    cfg.CONF.set_override("heartbeat_rate", 2, group="oslo_messaging_rabbit")

    class Echo:
        def echo(self, context, text):
            return text

    target = oslo_messaging.Target(exchange=TOPIC, topic=TOPIC, server="one")
    oslo_messaging.get_rpc_server(transport, target, [Echo()], executor="threading").start()
    make_client = getattr(oslo_messaging, "get_rpc_client", oslo_messaging.RPCClient)
    client = make_client(transport, target)
    answers = [client.call({}, "echo", text="first")]
    logged.clear()
    time.sleep(IDLE_S)
    answers.append(client.call({}, "echo", text="second"))
    report = {"answers": answers, "logged": list(logged),
              "queues": {each["name"]: each["type"] for each in rabbitmqctl("list_queues", "name", "type")
                         if TOPIC in each["name"] or each["name"].startswith("reply_")}}
    print(json.dumps(report), flush=True)
    os._exit(0)   # oslo.messaging's threads would keep the process alive


def keep_alive(ca, *urls):
    """Send requests that HAProxy does not retry, back to back on one session. Counts the outcomes."""
    import requests

    outcomes = {}
    for url in urls:
        with requests.Session() as session:
            for _ in range(200):
                try:
                    outcome = session.delete(f"{url}/v3/auth/tokens", timeout=60, verify=ca).status_code
                except requests.ConnectionError:
                    outcome = "no answer"
                outcomes[outcome] = outcomes.get(outcome, 0) + 1
    print(json.dumps(outcomes))


def slow_statement(seconds):
    """Run a maintenance command whose statement waits that long for a table lock."""
    import configparser
    import urllib.parse

    import pymysql

    config = configparser.RawConfigParser(strict=False)
    config.read("/etc/keystone/keystone.conf")
    url = urllib.parse.urlsplit(config.get("database", "connection"))
    ca = urllib.parse.parse_qs(url.query).get("ssl_ca", [None])[0]
    holder = pymysql.connect(host=url.hostname, user=url.username, database="keystone", ssl_ca=ca,
                             password=urllib.parse.unquote(url.password)).cursor()
    holder.execute("LOCK TABLES trust WRITE")
    command = subprocess.Popen(["runuser", "-u", "keystone", "--", "keystone-manage", "trust_flush"],
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    waited_s = 0
    while waited_s < float(seconds) and command.poll() is None:
        time.sleep(0.5)
        holder.execute("SHOW PROCESSLIST")
        waited_s = max((row[5] for row in holder.fetchall() if "FROM trust" in (row[7] or "")
                        or "metadata lock" in (row[6] or "")), default=0)
    holder.execute("UNLOCK TABLES")
    output = command.communicate()[0]
    print(json.dumps({"code": command.returncode, "waited_s": waited_s, "output": output[-500:]}))


if __name__ == "__main__":
    {"rpc": rpc, "keep-alive": keep_alive, "slow-statement": slow_statement}[sys.argv[1]](*sys.argv[2:])

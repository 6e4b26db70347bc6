"""Asks the HTTP port of the tests' nodes."""

import collections
import http.client
import re

from cluster import PATIENT_SECONDS, Cluster, encoded, free_ports

Response = collections.namedtuple("Response", "status text headers")


def ring_with_http(count=3, **options):
    return Cluster(count, http_port=free_ports(count), **options)


def http_port(node):
    return node.options["http_port"]


def get(node, path, method="GET", body=None, headers=None, tls=None, host="127.0.0.1"):
    address = (host, http_port(node))
    connection = (http.client.HTTPSConnection(*address, timeout=PATIENT_SECONDS, context=tls) if tls
                  else http.client.HTTPConnection(*address, timeout=PATIENT_SECONDS))
    try:
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        return Response(response.status, response.read().decode("latin-1"), response.headers)
    finally:
        connection.close()


def says_yes(node, path):
    """False also if the node does not run."""
    try:
        return get(node, path).status == 200
    except (OSError, http.client.HTTPException):
        return False


def post(node, *commands, headers=None, **options):
    """Runs commands as the console does."""
    body = b"".join(encoded(*command) for command in (*commands, ["QUIT"]))
    return get(node, "/commands", "POST", body,
               {"Content-Type": "application/x-resp", **(headers or {})}, **options)


def samples(text):
    """{name with labels: value} of a page of metrics."""
    return {name: float(value) for name, value in re.findall(r"^(\w.*) (\S+)$", text, re.M)}

"""A certificate for the servers of a test, and a client that trusts it."""

import ssl
import subprocess

from . import resp


def make(folder: str) -> list[str]:
    """Writes tls.key and tls.crt, which is its own authority. Returns the arguments of a server that uses them."""
    subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout tls.key"
                   " -out tls.crt -subj /CN=cache".split(), cwd=folder, check=True, capture_output=True)
    return ["--tls-cert-file", f"{folder}/tls.crt", "--tls-key-file", f"{folder}/tls.key", "--tls-auth-clients", "no"]


def connect(port: int, folder: str, timeout: float = 60) -> resp.Connection:
    connection = resp.Connection(port, timeout=timeout)
    connection.file.close()
    context = ssl.create_default_context(cafile=f"{folder}/tls.crt")
    connection.socket = context.wrap_socket(connection.socket, server_hostname="cache")
    connection.file = connection.socket.makefile("rb")
    return connection

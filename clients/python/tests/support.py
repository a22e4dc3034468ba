"""A real member, a relay in front of it, and programs in processes of their own."""

import contextlib
import json
import socket
import subprocess
import sys
import textwrap
import threading
import time
import urllib.request
from pathlib import Path

PROJECT = Path(__file__).resolve().parent.parent
ROOT = PROJECT.parent.parent
PATIENCE = 60  # seconds for anything that must happen


def eventually(condition):
    deadline = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < deadline, "the condition stays false"
        time.sleep(0.01)


def run(*command, **options):
    """Run a command that must succeed, and return its output."""
    result = subprocess.run(command, capture_output=True, text=True, timeout=2 * PATIENCE, **options)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def run_python(source, *arguments):
    """Run a program that must succeed without writing to standard error, and return its lines."""
    command = [sys.executable, "-W", "ignore::DeprecationWarning", "-c", textwrap.dedent(source), *arguments]
    result = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)
    assert (result.returncode, result.stderr) == (0, ""), result.stdout + result.stderr
    return result.stdout.splitlines()


def free_address():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return f"127.0.0.1:{listener.getsockname()[1]}"


class Member:
    """A process of `lockkeeper serve`."""

    def __init__(self, program, directory, *flags):
        self.socket = f"unix:{directory}/admin.sock"
        for _ in range(3):  # another test may take a free port first
            command = [program, "serve", "--data-dir", directory, "--log-level", "error", *flags]
            command += ["--http-listen", "127.0.0.1:0", "--zookeeper-listen", free_address()]
            command += ["--client-listen", free_address(), "--peer-listen", free_address()]
            self.process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
            if ready := self.process.stdout.readline():
                self.url = ready.split(" http=")[1].split()[0]
                return
            self.__exit__()
        raise AssertionError("the member does not start")

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.process.kill()
        self.process.communicate()

    def rest(self, method, path, body=None):
        request = urllib.request.Request(f"{self.url}/v1/{path}", body, method=method)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
            return json.load(response)

    def queue(self, name):
        """Return the holder and the waiters of a lock."""
        lock = self.rest("GET", f"locks/{name}")
        return [each for each in [lock.get("holder"), *(lock.get("waiters") or ())] if each]

    def force_release(self, name):
        self.rest("POST", f"locks/{name}/release?force=true&reason=test")


class Relay:
    """Forwards TCP connections to a member.

    While `open` is clear, it holds back all bytes. While `answering` is clear, it holds back the member's.
    """

    def __init__(self, member):
        self.open, self.answering = threading.Event(), threading.Event()
        self.open.set()
        self.answering.set()
        self._target = ("127.0.0.1", int(member.url.rpartition(":")[2]))
        self._listener = socket.create_server(("127.0.0.1", 0))
        self._sockets = []
        self.url = f"127.0.0.1:{self._listener.getsockname()[1]}"
        self._acceptor = threading.Thread(target=self._accept, daemon=True)
        self._acceptor.start()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                near, far = self._listener.accept()[0], socket.create_connection(self._target)
                self._sockets += [near, far]
                for route in (near, far, self.open), (far, near, self.answering):
                    threading.Thread(target=self._copy, args=route, daemon=True).start()

    def _copy(self, source, sink, gate):
        with contextlib.suppress(OSError):
            while (data := source.recv(1 << 16)) and self.open.wait() and gate.wait():
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)

    @property
    def connections(self):
        return len(self._sockets) // 2

    def cut(self):
        for each in self._sockets:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)

    def close(self):
        self._listener.shutdown(socket.SHUT_RDWR)
        self._acceptor.join()
        self.cut()
        self.open.set()
        self.answering.set()
        for each in [self._listener, *self._sockets]:
            each.close()

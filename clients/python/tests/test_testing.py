"""lockkeeper.testing and the pytest plugin, with the code of docs/programs/testing.md."""

import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import textwrap

import pytest
from support import PATIENCE, PROJECT, ROOT, eventually, run

import lockkeeper
from lockkeeper.testing import Member

MANUAL = (ROOT / "docs/programs/testing.md").read_text()


@pytest.fixture(autouse=True)
def data(_environment, program, monkeypatch, tmp_path_factory):
    """The directory in which members create theirs."""
    directory = tmp_path_factory.mktemp("d")
    monkeypatch.setenv("TMPDIR", str(directory))
    monkeypatch.setenv("LOCKKEEPER_BINARY", str(program))
    return lambda: list(directory.glob("lockkeeper-*"))


@pytest.fixture(scope="module")
def python(tmp_path_factory):
    """The interpreter of a new environment, after the manual's installation."""
    home = tmp_path_factory.mktemp("installed")
    shutil.copytree(PROJECT, home / "clients/python", ignore=shutil.ignore_patterns(".*", "__pycache__"))
    run(sys.executable, "-m", "venv", "--without-pip", home / "env")
    packages = re.search(r"^pip install (.*)", MANUAL, re.MULTILINE)[1].replace("/path/to/lockkeeper", ".")
    pip = [sys.executable, "-m", "pip", "--python", home / "env/bin/python", "install", "--no-compile"]
    pins = ["--constraint", PROJECT / "requirements-dev.txt"]
    run(*pip, *pins, *packages.split(), "pytest-xdist", "freezegun", cwd=home)
    shutil.rmtree(home / "clients")
    return home / "env/bin/python"


def test_the_manual_in_a_new_project(python, data, tmp_path):
    for file, source in re.findall(r"```python\n# (\S+)\n(.*?)```", MANUAL, re.DOTALL):
        (tmp_path / file).write_text(source)
    (tmp_path / "test_more.py").write_text(
        textwrap.dedent("""
        import freezegun, lockkeeper, pytest

        @pytest.mark.parametrize("round", range(3))
        def test_no_lock_and_no_gap_is_left_over(lockkeeper_member, round):
            client = lockkeeper_member.client()
            assert client.once("job", lambda hold: None, gap=3600)
            client.lock("leaked", timeout=0).__enter__()

        @pytest.mark.parametrize("lockkeeper_flags", [["--name", "mine"]])
        def test_flags(lockkeeper_member):
            assert "member=mine" in lockkeeper_member.log()

        @pytest.fixture
        def frozen():
            with freezegun.freeze_time("2001-01-01"):
                yield

        def test_frozen_time(frozen, lockkeeper_member):
            with lockkeeper_member.client().lock("a") as hold:
                hold.check()
        """)
    )
    assert " 7 passed" in run(python, "-m", "pytest", "--numprocesses=2", cwd=tmp_path)
    assert run(python, "check_orders.py", cwd=tmp_path).startswith("orders/42 is ours at http://127.0.0.1:")
    assert data() == []


def test_the_plugin_leaves_other_projects_alone(python, tmp_path):
    test = "import sys\ndef test(): assert ('lockkeeper' in sys.modules) == ('first' in sys.argv)"
    (tmp_path / "test_other.py").write_text(test)
    run(python, "-m", "pytest", "-W", "error", cwd=tmp_path)
    main = "import lockkeeper, pytest; exit(pytest.main(['-W', 'error']))"
    run(python, "-c", main, "first", cwd=tmp_path)


def test_a_member_gets_its_flags_but_no_variables_and_leaves_nothing(data, monkeypatch):
    monkeypatch.setenv("LOCKKEEPER_NAME", "from-the-variable")
    with Member("--log-format", "json") as member:
        hold = member.client(ttl=300).lock("leaked")
        host, port = member.zookeeper.split(":")
        with socket.create_connection((host, port)) as zookeeper:
            zookeeper.sendall(b"ruok")
            assert zookeeper.recv(4) == b"imok"
        with pytest.raises(RuntimeError, match="free"):
            member.force_release("free")
        assert len(data()) == 1
    member.stop()
    with pytest.raises(lockkeeper.Lost, match="closed"):
        hold.release()
    assert '"member":"member1"' in member.log()
    assert data() == []


def test_a_members_clients_have_no_grace_unless_the_test_asks_for_one():
    with Member() as member:
        with pytest.raises(KeyboardInterrupt), member.client(ttl=300).lock("a"):
            raise KeyboardInterrupt
        assert [member.client(**options)._core.grace for options in ({}, {"grace": 1})] == [0, 1]
        member.client().lock("a", timeout=PATIENCE).release()


def test_reading_the_log_does_not_damage_it():
    def write_a_line(*_):
        os.write(member._log.fileno(), b"later\n")  # the member shares this descriptor's offset

    with Member() as member:
        first = member.log()
        sys.setprofile(write_a_line)
        try:
            member.log()
        finally:
            sys.setprofile(None)
        assert member.log().startswith(first)


@pytest.mark.parametrize(
    ("script", "flags", "message"),
    [
        (None, [], "cannot run .*No such file.*set LOCKKEEPER_BINARY"),
        ('exec {} "$@"', ["--max-tll", "1m"], "unknown flag: --max-tll"),
        ('exec {} "$@"', ["--http-listen", "off"], "has not reported an HTTP address"),
    ],
)
def test_a_member_that_cannot_start_is_an_error_with_the_fix(script, flags, message, program, data, tmp_path):
    binary = tmp_path / "lockkeeper"
    if script:
        binary.write_text(f"#!/bin/sh\n{script.format(program)}\n")
        binary.chmod(0o755)
    with pytest.raises(RuntimeError, match=message):
        Member(*flags, binary=binary)
    assert data() == []


@pytest.mark.parametrize("kill", [os.kill, os.killpg])
def test_the_member_ends_and_leaves_no_directory_after_sigkill(kill, python, data, tmp_path):
    test = "def test(lockkeeper_member): print('started', flush=True); input()"
    (tmp_path / "test_killed.py").write_text(test)
    command = [python, "-m", "pytest", "--capture=no", "--quiet"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(command, cwd=tmp_path, start_new_session=True, **pipes) as tests:
        assert tests.stdout.readline() == b"started\n"
        assert len(data()) == 1
        kill(tests.pid, signal.SIGKILL)
        tests.wait()
    eventually(lambda: data() == [])  # the member's last act

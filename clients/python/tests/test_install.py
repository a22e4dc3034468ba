"""The package installs outside the checkout, and the README's programs then work."""

import re
import shutil
import sys

import pytest
from support import PROJECT, run

PIP = [sys.executable, "-m", "pip", "--disable-pip-version-check", "--quiet"]


def wheel(repository):
    run(*PIP, "wheel", "--no-deps", "--no-build-isolation", "./clients/python", cwd=repository)
    [file] = repository.glob("lockkeeper_client-*-py3-none-any.whl")
    return file


def git_url(repository):
    git = ["git", "-C", repository, "-c", "user.name=test", "-c", "user.email=test@example.com"]
    for command in ["init"], ["add", "."], ["commit", "--no-gpg-sign", "--message", "test"]:
        run(*git, *command)
    return f"git+{repository.as_uri()}#subdirectory=clients/python"


@pytest.mark.parametrize("package", [wheel, git_url])
def test_the_readme_after_an_installation(package, start_member, monkeypatch, tmp_path):
    repository, empty = tmp_path / "repository", tmp_path / "empty"
    shutil.copytree(
        PROJECT, repository / "clients/python", ignore=shutil.ignore_patterns(".*", "__pycache__")
    )
    run(sys.executable, "-m", "venv", "--without-pip", empty)
    python, pins = empty / "bin/python", PROJECT / "requirements-dev.txt"
    run(*PIP, "--python", python, "install", "--no-compile", "--constraint", pins, package(repository))
    shutil.rmtree(repository)
    assert list(empty.glob("lib/*/site-packages/lockkeeper/py.typed"))

    monkeypatch.setenv("LOCKKEEPER_ENDPOINTS", start_member().url)
    programs = re.findall(r"```python\n(.*?)```", (PROJECT / "README.md").read_text(), re.DOTALL)
    output = "".join(run(python, "-I", "-c", program, cwd=empty) for program in programs)
    assert re.sub(r"token \d+", "token N", output).splitlines() == [
        "orders/42 is ours, with token N",
        "both accounts are ours; 1 holder",
        "two of four GPUs are ours",
        "one machine writes the report",
        "this process leads",
        "reading the prices with token N",
    ]

"""The pytest plugin. pytest loads it in every project, so only its fixture imports the client."""

import os
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from lockkeeper.testing import Member


@pytest.fixture
def lockkeeper_flags() -> Sequence[str]:
    """More flags for the `lockkeeper serve` of lockkeeper_member. Override or parametrize this fixture."""
    return ()


@pytest.fixture
def lockkeeper_member(
    lockkeeper_flags: Sequence[str], request: "pytest.FixtureRequest", monkeypatch: "pytest.MonkeyPatch"
) -> Iterator["Member"]:
    """A new member for each test. Clients that the test creates, also in child processes, use it."""
    from lockkeeper.testing import Member

    if isinstance(lockkeeper_flags, str):
        raise TypeError(f"lockkeeper_flags must be a list, such as {lockkeeper_flags.split()}")
    with Member(*lockkeeper_flags) as member:
        for name in list(os.environ):
            if name.startswith("LOCKKEEPER_") and name != "LOCKKEEPER_BINARY":
                monkeypatch.delenv(name)
        monkeypatch.setenv("LOCKKEEPER_ENDPOINTS", member.endpoint)
        yield member
        request.node.add_report_section("teardown", "lockkeeper", member.log())

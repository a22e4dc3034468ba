"""Use the generated Python client. The arguments are a URL, a secret and a lock's name."""

import sys
from typing import TypeVar

from lockkeeper_api import AuthenticatedClient, Client
from lockkeeper_api.api.locks import acquire, keep_lock, release
from lockkeeper_api.api.sessions import open_session
from lockkeeper_api.models import AcquireBody, Hold, KeepLockBody, Problem, ReleaseBody, Released, Session

T = TypeVar("T")


def expect(kind: type[T], response: object) -> T:
    assert isinstance(response, kind), response
    return response


def report(hold: Hold, refused: object, renewed: object, released: object) -> None:
    problem = expect(Problem, refused)
    print(
        hold.state,
        "64 bits" if hold.token >= 2**32 else "32 bits",
        f"{problem.status} {problem.code} by {problem.holder.owner}",
        expect(Hold, renewed).state,
        expect(Released, released).state,
        sep=", ",
    )


def main(url: str, secret: str, name: str) -> None:
    client = AuthenticatedClient(url, token=secret) if secret else Client(url)
    response = acquire.sync(name, client=client, body=AcquireBody(owner="ann"))
    if isinstance(response, Problem):
        print(response.status, response.code)
        return
    hold = expect(Hold, response)
    report(
        hold,
        acquire.sync(name, client=client, body=AcquireBody(owner="bob")),
        keep_lock.sync(name, client=client, body=KeepLockBody(session=hold.session, token=hold.token)),
        release.sync(name, client=client, body=ReleaseBody(session=hold.session, token=hold.token)),
    )

    session = expect(Session, open_session.sync(client=client, ttl="1m")).session
    hold = expect(Hold, acquire.sync(name, client=client, session=session, owner="ann"))
    report(
        hold,
        acquire.sync(name, client=client, owner="bob"),
        keep_lock.sync(name, client=client, session=session, token=hold.token),
        release.sync(name, client=client, session=session, token=hold.token),
    )


if __name__ == "__main__":
    main(*sys.argv[1:])

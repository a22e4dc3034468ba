"""The exceptions of the client."""

from ._wire import Frame


class Error(Exception):
    """A call has failed. `code` is the member's error code, such as "limit_differs", or "" if none came."""

    def __init__(self, message: str, *, code: str = "") -> None:
        super().__init__(message)
        self.code = code


class Held(Error):
    """Others have the lock or the permits, and the timeout has passed. `holder` is an owner, if known."""

    def __init__(self, message: str, *, code: str = "", holder: str = "") -> None:
        super().__init__(message, code=code)
        self.holder = holder


class Lost(Error):
    """The hold has ended, and another program may have the lock.

    `cause` is "expired", "forced", "deleted", "closed", "max_hold", "released", "forked" or "unknown".
    It is "released" if the program has released the hold, and "forked" for a parent's hold in a forked child.
    `reason` is the text that came with a forced release.

    A waiting call raises it if an operator removes the waiter, or takes one of the locks of `lock_all`.
    """

    def __init__(self, message: str, *, code: str = "", cause: str = "unknown", reason: str = "") -> None:
        super().__init__(message, code=code)
        self.cause = cause
        self.reason = reason


class Unavailable(Error):
    """No member has answered in time. The message has the last failure of each endpoint."""


class Unauthenticated(Error):
    """The members reject the client's secret or certificate, or require one."""


class Stopped(Exception):
    """The program is stopping, and its work is unfinished.

    A waiting call raises it when its event `stop` is set. A holder raises it itself, between two steps.
    It is no `Error`, so that it ends a loop that retries after each `Error`.
    """


def member_error(code: str, message: str, fix: str = "") -> Error:
    """Return the exception for an error that a member has sent."""
    if fix not in message:
        message = f"{message.rstrip('.')}; {fix}"
    kind = Unauthenticated if code == "unauthenticated" else Error
    return kind(f"{message} ({code})", code=code)


def frame_error(subject: str, answer: Frame) -> Error:
    """Return the exception for an ERROR frame about a subject, such as 'lock "a"'."""
    return member_error(answer.code, f"{subject}: {answer.message}", answer.fix)

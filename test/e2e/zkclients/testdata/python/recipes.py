"""kazoo's recipes for tests with other clients."""

import threading

from kazoo.exceptions import NoNodeError
from kazoo.retry import KazooRetry


def lock(kind, **options):
    """Returns a recipe that holds a lock: Lock, ReadLock or WriteLock. It reports "held". The test's lines are
    those of Locks.mutex in Locks.java."""

    def run(talk, z, path):
        held = []
        words = ["lock", path]
        while True:
            if words[0] == "lock":
                held.append(getattr(z, kind)(words[1], "kazoo", **options))
                held[-1].acquire(timeout=600)
                talk.say("held")
            elif words[0] in ("czxid", "look"):
                stat = z.exists(held[-1].path + "/" + held[-1].node)
                talk.say(stat.czxid if words[0] == "czxid" else "there" if stat else "gone")
            elif words[0] == "data":
                z.sync(words[1])  # the write may have gone to another member
                talk.say(z.get(words[1])[0].decode())
            else:
                for one in reversed(held):
                    one.release()
                talk.say("released")
                return
            words = talk.next_line().split()

    return run


def lock_again(talk, z, path):
    """Acquires and releases one Lock object repeatedly. Any line from the test starts the next step."""
    one = z.Lock(path, "kazoo")
    while True:
        one.acquire(timeout=60)
        talk.say("held")
        talk.next_line()
        one.release()
        talk.say("released")
        talk.next_line()


def turns(talk, _, path):
    """Acquires and releases a plain Lock, a step for each line from the test. Its client retries when a member fails."""
    for_ever = {"max_tries": -1, "delay": 0.1, "max_delay": 0.5}
    z = talk.new_client(connection_retry=KazooRetry(**for_ever), command_retry=KazooRetry(**for_ever))
    z.start(60)
    try:
        one = z.Lock(path)
        while True:
            talk.next_line()
            one.acquire()
            talk.say("held")
            talk.next_line()
            one.release()
            talk.say("released")
    finally:
        z.stop()


def lock_after_contenders(talk, z, path):
    """Lists a Lock's contenders. For each line from the test, it then tries to acquire the same object. The line
    "ensure_path" creates the directory first."""
    one = z.Lock(path, "kazoo")
    one.contenders()
    talk.say("listed")
    while True:
        if talk.next_line() == "ensure_path":
            z.ensure_path(path)
        try:
            one.acquire(timeout=60)
            talk.say("held")
        except NoNodeError:
            talk.say("NoNodeError")


def election(talk, z, path):
    """Reports "leads" when it becomes the leader. It answers the line "leader" with the leader's name. Any
    other line lets it resign."""
    candidates, resigned = z.Election(path, "kazoo"), threading.Event()

    def lead():
        talk.say("leads")
        resigned.wait()

    candidate = threading.Thread(target=candidates.run, args=(lead,), daemon=True)
    candidate.start()
    while talk.next_line() == "leader":
        talk.say(candidates.contenders()[0])
    resigned.set()
    candidate.join()
    talk.say("gone")


def barrier(talk, z, path):
    """Waits at a barrier, then sets it, then removes it. Any line from the test starts the next step."""
    it = z.Barrier(path)
    talk.say("waits")
    talk.say("passed" if it.wait(60) else "failed")
    talk.next_line()
    it.create()
    talk.say("set")
    talk.next_line()
    it.remove()
    talk.say("removed")


def double_barrier(talk, z, path):
    """Enters a double barrier of three participants, and leaves it after any line from the test."""
    it = z.DoubleBarrier(path, 3)
    it.enter()
    talk.say("entered" if it.participating else "failed")
    talk.next_line()
    it.leave()
    talk.say("left")

package io.github.lockkeeper;

import java.util.concurrent.TimeoutException;
import org.apache.zookeeper.KeeperException;

/** Handles the interrupts of one call: it either throws them, or defers them until it is closed. */
final class Interrupts implements AutoCloseable {
    private final boolean interruptible;
    private boolean deferred;

    Interrupts(boolean interruptible) {
        this.interruptible = interruptible;
    }

    /** Handles an interrupt that has already arrived. */
    void check() throws InterruptedException {
        if (Thread.interrupted()) {
            handle(new InterruptedException());
        }
    }

    /** Sleeps. A deferred interrupt ends the sleep early. */
    void pause(long millis) throws InterruptedException {
        try {
            Thread.sleep(millis);
        } catch (InterruptedException e) {
            handle(e);
        }
    }

    /** Like {@link Session#repeat}, but repeats the requests after a deferred interrupt too. */
    <T> T repeat(long deadline, Session.Repeatable<T> requests)
            throws KeeperException, InterruptedException, TimeoutException {
        while (true) {
            try {
                return Session.repeat(deadline, requests);
            } catch (InterruptedException e) {
                handle(e);
            }
        }
    }

    private void handle(InterruptedException interrupt) throws InterruptedException {
        if (interruptible) {
            throw interrupt;
        }
        deferred = true;
    }

    @Override
    public void close() {
        if (deferred) {
            Thread.currentThread().interrupt();
        }
    }
}

package io.github.lockkeeper;

import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.api.CuratorEventType;
import org.apache.curator.framework.imps.CuratorFrameworkState;
import org.apache.zookeeper.KeeperException;

/** The waiters and holders that {@link Lockkeeper#stop} affects. It is safe for concurrent use. */
final class Stop {
    /** How long the contenders have to leave after the last step. A reconnect can take over a second. */
    private static final long LEAVE_NANOS = SECONDS.toNanos(2);

    private final Set<Contender> contenders = ConcurrentHashMap.newKeySet();

    /** The threads in {@link #runWait} that the stop has not interrupted. It also guards the start of the stop. */
    private final Set<Thread> waiters = new HashSet<>();

    private volatile boolean stopped;
    private volatile boolean listensForClose;

    /** Makes the stop wait for the contender, until that has left its queue. */
    void add(Contender contender) {
        contenders.add(contender);
        contender.left.thenRun(() -> contenders.remove(contender));
    }

    /** Throws {@link CancellationException} if the stop has begun. */
    void check() {
        if (stopped) {
            throw cancellation();
        }
    }

    /** Reports whether a close of the Curator client waits for the confirmed steps. */
    boolean delaysClose() {
        return stopped && listensForClose;
    }

    /**
     * Runs a wait that the stop ends with {@link CancellationException}. The stop uses an interrupt, because that also
     * ends a request to a silent member. Its interrupt never reaches the caller, who may be within another lock's step.
     */
    <T> T runWait(Session.Repeatable<T> wait) throws KeeperException, InterruptedException, TimeoutException {
        Thread thread = Thread.currentThread();
        synchronized (waiters) {
            check();
            waiters.add(thread);
        }
        try {
            return wait.run();
        } catch (InterruptedException e) {
            synchronized (waiters) {
                // If the flag is set again, there were two interrupts, and one of them is the program's.
                if (waiters.contains(thread) || thread.isInterrupted()) {
                    throw e;
                }
            }
            throw cancellation(); // NOPMD: the interrupt is no cause that the program knows
        } finally {
            synchronized (waiters) {
                boolean interruptedByStop = !waiters.remove(thread);
                if (interruptedByStop) {
                    Thread.interrupted();
                }
            }
        }
    }

    /** Begins the stop unless that has happened, and waits for the contenders. It ignores interrupts. */
    void stopAndWait(CuratorFramework curator) {
        synchronized (waiters) {
            if (!stopped) {
                delayClose(curator);
                stopped = true;
                interruptWaiters();
            }
        }
        contenders.forEach(Contender::wakeSteps);
        awaitSteps();
        // Another thread may be closing the Curator client, and continues now too. A shutdown hook's close would then
        // return at once. So if a lock is still held, this time also lets that thread finish before the JVM halts.
        long deadline = System.nanoTime() + LEAVE_NANOS;
        contenders.forEach(contender -> awaitLeave(contender, deadline - System.nanoTime()));
    }

    private void interruptWaiters() {
        for (Thread thread : List.copyOf(waiters)) {
            if (!thread.isInterrupted()) { // else the program's interrupt ends the wait, and must not be cleared
                waiters.remove(thread);
                thread.interrupt();
            }
        }
    }

    /**
     * Makes a close of the Curator client wait for the confirmed steps. The stop can itself cause that close, by ending
     * the try block of a main thread.
     */
    private void delayClose(CuratorFramework curator) {
        try {
            curator.getCuratorListenable().addListener((client, event) -> {
                if (event.getType() == CuratorEventType.CLOSING) {
                    awaitSteps();
                }
            });
            listensForClose = curator.getState() == CuratorFrameworkState.STARTED; // an earlier close does not wait
        } catch (UnsupportedOperationException ignored) {
            // A result of usingNamespace has no listeners, and does not reveal the client that it belongs to.
        }
    }

    /**
     * Waits until each contender has left, or its steps are over. A hold checks for the stop under the monitor that
     * guards the end of its steps, so no step can be confirmed after that end was read here.
     */
    private void awaitSteps() {
        contenders.forEach(contender -> awaitLeave(contender, contender.stepNanos()));
    }

    private static void awaitLeave(Contender contender, long nanos) {
        if (nanos > 0) {
            contender.left.copy().completeOnTimeout(null, nanos, NANOSECONDS).join();
        }
    }

    private static CancellationException cancellation() {
        return new CancellationException("Lockkeeper.stop() was called, so no lock is taken and no step begins");
    }
}

package io.github.lockkeeper;

import io.github.lockkeeper.LockLostException.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.data.Stat;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A granted lock, until it is closed or lost. A loss is final. Any thread may call any method.
 *
 * <p>The hold is lost if its znode is deleted, if its session ends, or if the cluster has not confirmed it for two
 * thirds of the session timeout. In the last case, the loss comes before another client can get the lock.
 */
public final class Hold implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Hold.class);

    /**
     * A member answers only while the session has two thirds of its timeout left. The rest of the margin covers clock
     * drift. See "A Java hold counts from the sending of an answered request" in docs/adr.
     */
    private static final double SAFE_SHARE = 0.66;

    private static final int CONFIRMATIONS_PER_TIMEOUT = 10;

    final Contender contender;
    final Stat stat;
    private final Session session;
    private final long timeoutNanos;
    private final Watcher watcher = this::onEvent;
    private final Runnable stopWatchdog;

    private final Object monitor = new Object(); // guards the fields below
    private final List<Runnable> lossActions = new ArrayList<>();
    private Clock.Moment confirmed; // when the last answered request was sent
    private Reason end; // null while the lock is held
    private boolean closed;
    private boolean keptUntilClosed;
    private Future<?> timer;

    private Hold(Contender contender, Stat stat, Clock.Moment confirmed) {
        this.contender = contender;
        this.stat = stat;
        this.session = contender.session;
        this.timeoutNanos = session.timeoutNanos();
        this.confirmed = confirmed;
        this.stopWatchdog = Watchdog.watch(contender, this);
    }

    static Hold start(Contender contender, Stat stat, Clock.Moment confirmed) {
        var hold = new Hold(contender, stat, confirmed);
        hold.scheduleTick();
        hold.confirm();
        return hold;
    }

    /** Returns the lock's name, such as {@code orders/42}. It begins with Curator's namespace, if there is one. */
    public String name() {
        return contender.directory.substring(1);
    }

    /**
     * Returns the fencing token. It is greater than the tokens of all earlier holds that exclude this one. Readers that
     * share a lock can get it out of their tokens' order.
     */
    public long token() {
        return stat.getCzxid();
    }

    /** Reports whether the hold is neither lost nor closed. It reads the clock, and sends no request. */
    public boolean isHeld() {
        synchronized (monitor) {
            if (end == null && session.hasEnded()) {
                lose(Reason.SESSION_ENDED);
            } else if (end == null && safeNanos() <= 0) {
                lose(Reason.UNCONFIRMED);
            }
            return end == null;
        }
    }

    /**
     * Call this before each step that needs the lock. It reads the clock, and sends no request.
     *
     * @throws LockLostException if the hold is lost or closed
     */
    public void check() {
        synchronized (monitor) {
            if (!isHeld()) {
                throw new LockLostException(this, end);
            }
        }
    }

    /** Calls the listener once, in a new thread, when the hold is lost, or now if it was lost. A release is no loss. */
    public void onLoss(Consumer<? super LockLostException> listener) {
        Objects.requireNonNull(listener, "listener");
        whenLost(() -> {
            var loss = new LockLostException(this, end);
            Clock.daemon("lockkeeper-loss", () -> listener.accept(loss)).start();
        });
    }

    /** Interrupts the calling thread when the hold is lost, or now if it was lost. It never does after a close. */
    public void interruptOnLoss() {
        Thread thread = Thread.currentThread();
        whenLost(() -> {
            if (!closed) {
                thread.interrupt();
            }
        });
    }

    /**
     * Releases the lock, also in an interrupted thread. It throws nothing, and further calls have no effect. It waits
     * for the cluster's answer until the connection is lost, at most for Curator's connection timeout. Without an
     * answer, the release continues in the background.
     */
    @Override
    public void close() {
        closeWith(contender::leave);
    }

    /** Closes the hold without waiting. A new thread runs the action, and then releases the lock. */
    void closeAfter(Runnable action) {
        closeWith(waitNanos -> contender.leaveAfter(action));
    }

    private void closeWith(LongConsumer leave) {
        boolean wasHeld;
        synchronized (monitor) {
            if (closed) {
                return;
            }
            closed = true;
            wasHeld = isHeld();
            if (wasHeld) {
                end = Reason.RELEASED;
                stopWatchdog.run();
            }
            timer.cancel(false);
        }
        leave.accept(wasHeld ? Session.requestNanos(session.curator()) : 0);
    }

    @Override
    public String toString() {
        return "the hold of \"" + name() + "\" with token " + token();
    }

    /**
     * Keeps the znode after a loss, until the hold is closed or its session ends. The caller must be certain to close
     * the hold.
     *
     * @throws LockLostException if the hold is lost already
     */
    void keepUntilClosed() {
        synchronized (monitor) {
            check();
            keptUntilClosed = true;
        }
    }

    /** Returns whether the hold has ended in another way than by its release. */
    boolean isLost() {
        synchronized (monitor) {
            return !isHeld() && end != Reason.RELEASED;
        }
    }

    private void whenLost(Runnable action) {
        synchronized (monitor) {
            if (isHeld()) {
                lossActions.add(action);
            } else if (end != Reason.RELEASED) {
                action.run();
            }
        }
    }

    /** Reports a loss, unless the hold has already ended. */
    void lose(Reason reason) {
        synchronized (monitor) {
            if (end != null) {
                return;
            }
            end = reason;
            stopWatchdog.run();
            timer.cancel(false);
            if (!keptUntilClosed) {
                // The session may survive. Then the program gets as much time to stop as an expiry would have left it.
                timer = Clock.after(timeoutNanos / 3, () -> contender.leave(0));
            }
            lossActions.forEach(Runnable::run);
            lossActions.clear();
            // Logging can block, and this thread serves other holds too.
            Clock.daemon("lockkeeper-loss", () -> LOG.warn("Lost {}: it {}", this, reason.text)).start();
        }
    }

    /** Returns for how long the session is still certain to live. */
    long safeNanos() {
        synchronized (monitor) {
            return (long) (Math.min(timeoutNanos, session.timeoutNanos()) * SAFE_SHARE) - confirmed.ageNanos();
        }
    }

    private void scheduleTick() {
        synchronized (monitor) {
            if (end == null) {
                timer = Clock.after(Math.min(timeoutNanos / CONFIRMATIONS_PER_TIMEOUT, safeNanos()), this::tick);
            }
        }
    }

    private void tick() {
        if (isHeld()) {
            scheduleTick();
            // The read waits for the sync, so a member whose copy is old cannot hide a forced release.
            session.zooKeeper().sync(contender.path(), (code, p, c) -> {}, null);
            confirm();
        }
    }

    /** Reads the hold's znode and watches it. */
    private void confirm() {
        Clock.Moment sent = Clock.now();
        session.zooKeeper().getData(contender.path(), watcher, (code, p, c, data, current) -> {
            synchronized (monitor) {
                if (!isHeld()) {
                    return;
                }
                if (code == Code.OK.intValue() && current.getCzxid() == token()) {
                    confirmed = sent;
                } else if (code == Code.OK.intValue() || code == Code.NONODE.intValue()) {
                    lose(Reason.DELETED);
                }
            }
        }, null);
    }

    private void onEvent(WatchedEvent event) {
        if (!isHeld()) { // first, because the close of the session deletes the znode too
            return;
        }
        if (event.getType() == Watcher.Event.EventType.NodeDeleted) {
            lose(Reason.DELETED);
        } else {
            confirm(); // after a reconnect, or after a write that has used up the watch
        }
    }
}

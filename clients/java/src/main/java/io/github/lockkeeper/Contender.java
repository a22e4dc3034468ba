package io.github.lockkeeper;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static org.apache.zookeeper.CreateMode.CONTAINER;
import static org.apache.zookeeper.CreateMode.EPHEMERAL_SEQUENTIAL;

import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import org.apache.curator.utils.ZKPaths;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.Watcher.WatcherType;
import org.apache.zookeeper.server.ZooKeeperThread;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One entry in a lock's queue, in one session. A single thread calls {@link #awaitTurn}. */
final class Contender {
    private static final Logger LOG = LoggerFactory.getLogger(Contender.class);

    /** The end of the name of any client's queue entry, or of an alias of one. */
    private static final Pattern SEQUENCE =
            Pattern.compile("(?:lock-|latch-|__r?lock__|__READ__|__WRIT__)(-?\\d{10,18})$");

    /** The entries that count even without a session: those in a lock-delay, and kazoo's persistent ones. */
    private static final Pattern RECIPE = Pattern.compile("_c_.*|k?[0-9a-f]{32}__r?lock__.*");

    final Session session;
    final String directory;
    private final Mode mode;
    private final byte[] owner;
    private final String id = newId();
    private final Semaphore events = new Semaphore(0);
    private final Watcher watcher = event -> events.release();

    private boolean mayExist; // a create was sent, and was not rejected
    private volatile String path; // null until the entry was seen
    private String watched; // the path of the entry ahead
    private boolean waited;

    Contender(Session session, String directory, Mode mode, byte[] owner) {
        this.session = session;
        this.directory = directory;
        this.mode = mode;
        this.owner = owner.clone();
    }

    /** Returns a UUID of version 8. By that version, members know that this entry is not one of Curator's locks. */
    private static String newId() {
        return new StringBuilder(UUID.randomUUID().toString()).replace(14, 15, "8").toString();
    }

    String path() {
        return path;
    }

    /** Reports whether another entry was ever ahead of this one. */
    boolean hasWaited() {
        return waited;
    }

    /**
     * Joins the queue, and waits until the entry is first or waitEnd has passed. After a lost connection, the next call
     * continues with the same entry.
     */
    Optional<Hold> awaitTurn(long waitEnd, long deadline)
            throws KeeperException, InterruptedException, TimeoutException {
        while (true) {
            events.drainPermits();
            List<String> children = join(deadline);
            Clock.Moment sent = Clock.now();
            Session.Znode own = session.read(deadline, path, watcher);
            if (own == null) {
                throw new LockkeeperException("another client has deleted the waiter " + path, null);
            }
            String ahead = entryAhead(children, deadline);
            if (ahead != null) {
                waited = true;
                if (!awaitChange(ahead, waitEnd, deadline)) {
                    return Optional.empty();
                }
            } else if (sent.ageNanos() < session.timeoutNanos() / 3) { // else the hold would be nearly lost
                return Optional.of(Hold.start(this, own.stat(), sent));
            }
        }
    }

    /** Creates the entry unless that has happened, and returns the lock's children. */
    private List<String> join(long deadline) throws KeeperException, InterruptedException, TimeoutException {
        while (true) {
            if (!mayExist) {
                create(deadline);
            }
            // The leader rejects late writes of a session's former connections. So this list is final about the create.
            List<String> children = session.children(deadline, directory);
            if (path == null) {
                path = findOwn(children);
            }
            if (path != null) {
                return children;
            }
            mayExist = false;
        }
    }

    private void create(long deadline) throws KeeperException, InterruptedException, TimeoutException {
        Op[] creates = mode.names(id).map(name -> session.create(directory + "/" + name, owner, EPHEMERAL_SEQUENTIAL))
                .toArray(Op[]::new);
        while (!mayExist) {
            mayExist = true;
            try {
                session.commit(deadline, creates);
            } catch (KeeperException e) {
                mayExist = e.code() == Code.CONNECTIONLOSS;
                if (e.code() != Code.NONODE) {
                    throw e;
                }
                createDirectory(directory, deadline);
            }
        }
    }

    /** Creates the topmost missing part of a path. */
    private void createDirectory(String missing, long deadline)
            throws KeeperException, InterruptedException, TimeoutException {
        try {
            session.commit(deadline, session.create(missing, new byte[0], CONTAINER));
        } catch (KeeperException e) {
            int slash = missing.lastIndexOf('/');
            if (e.code() == Code.NONODE && slash > 0) {
                createDirectory(missing.substring(0, slash), deadline);
            } else if (e.code() != Code.NODEEXISTS) {
                throw e;
            }
        }
    }

    private String findOwn(List<String> children) {
        String entry = mode.entryName(id);
        return children.stream().filter(name -> name.startsWith(entry)).findAny()
                .map(name -> directory + "/" + name).orElse(null);
    }

    /** Returns the path of the nearest entry ahead, or null. */
    private String entryAhead(List<String> children, long deadline)
            throws KeeperException, InterruptedException, TimeoutException {
        long own = sequence(path);
        List<String> ahead = children.stream().filter(name -> sequence(name) < own)
                .sorted(Comparator.comparingLong(Contender::sequence).reversed()).toList();
        for (String name : ahead) {
            String other = ZKPaths.makePath(directory, name);
            if (RECIPE.matcher(name).matches()) {
                return other;
            }
            // A nested lock, such as "chain/block-0000000001", has the name of an entry, but is not ephemeral.
            Session.Znode znode = session.read(deadline, other, null);
            if (znode == null || znode.stat().getEphemeralOwner() != 0) {
                return other;
            }
        }
        return null;
    }

    private static long sequence(String name) {
        var matcher = SEQUENCE.matcher(name);
        return matcher.find() ? Long.parseLong(matcher.group(1)) : Long.MAX_VALUE;
    }

    /** Waits for a change of the entry ahead, of this one or of the connection. It returns false at waitEnd. */
    private boolean awaitChange(String ahead, long waitEnd, long deadline)
            throws KeeperException, InterruptedException, TimeoutException {
        if (waitEnd - System.nanoTime() <= 0) {
            return false;
        }
        watched = ahead;
        return session.read(deadline, ahead, watcher) == null
                || events.tryAcquire(waitEnd - System.nanoTime(), NANOSECONDS);
    }

    /**
     * Deletes the entry, and keeps trying for as long as the session lives. It waits for the end of the first attempt,
     * at most for waitNanos, and ignores interrupts.
     */
    void leave(long waitNanos) {
        if (watched != null) {
            session.zooKeeper().removeWatches(watched, watcher, WatcherType.Data, true, (code, p, c) -> {}, null);
        }
        if (!mayExist) {
            return;
        }
        var attempted = new CompletableFuture<Void>();
        delete(attempted);
        if (waitNanos > 0 && !(Thread.currentThread() instanceof ZooKeeperThread)) { // which delivers the answer
            attempted.completeOnTimeout(null, waitNanos, NANOSECONDS).join();
        }
    }

    private void delete(CompletableFuture<Void> attempted) {
        if (path != null) {
            session.zooKeeper().delete(path, -1, (code, p, c) -> retryIfLost(code, attempted), null);
            return;
        }
        // The member answers in order, so the list shows the result of a create that is still on its way.
        session.zooKeeper().getChildren(directory, false, (code, p, c, children) -> {
            path = children == null ? null : findOwn(children);
            if (path == null) {
                retryIfLost(code, attempted);
            } else {
                delete(attempted);
            }
        }, null);
    }

    private void retryIfLost(int result, CompletableFuture<Void> attempted) {
        Code code = Code.get(result);
        if (code == Code.CONNECTIONLOSS) {
            Clock.after(MILLISECONDS.toNanos(Session.RETRY_MILLIS), () -> delete(attempted));
        } else if (code != Code.OK && code != Code.NONODE && !session.hasEnded()) {
            LOG.error("Cannot leave the queue of {}: {}. The entry stays until its session ends", directory, code);
        }
        attempted.complete(null);
    }
}

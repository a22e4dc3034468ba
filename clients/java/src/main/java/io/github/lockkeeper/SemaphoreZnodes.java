package io.github.lockkeeper;

import static org.apache.zookeeper.CreateMode.PERSISTENT;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeoutException;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;

/** Reads a semaphore's znodes, and stores its first limit. See "Semaphores" in docs/reference/zookeeper-recipes.md. */
record SemaphoreZnodes(Session session, String directory) {
    private static final String LEASE_INFIX = "-lease-";
    private static final String QUEUE = "/locks";

    /** Returns the name of the semaphore whose queue is at this path. It sends no request for most paths. */
    static Optional<String> withQueue(Session session, String path, long deadline)
            throws KeeperException, InterruptedException, TimeoutException {
        if (!path.endsWith(QUEUE) || !session.nameOf(path).endsWith(QUEUE)) { // the root is no semaphore
            return Optional.empty();
        }
        var semaphore = new SemaphoreZnodes(session, path.substring(0, path.length() - QUEUE.length()));
        try {
            boolean exists = parseLimit(session.read(deadline, semaphore.limit(), null)) > 0
                    || !semaphore.permitsInUse(deadline).isEmpty();
            return exists ? Optional.of(session.nameOf(semaphore.directory)) : Optional.empty();
        } catch (KeeperException.NoAuthException e) {
            return Optional.empty(); // an account can have the right to the lock, but not to the names beside it
        }
    }

    /** Returns the parent of the waiters. */
    String queue() {
        return directory + QUEUE;
    }

    /** Returns the parent of the permits in use. */
    String leases() {
        return directory + "/leases";
    }

    private String limit() {
        return directory + "/limit";
    }

    /** Returns the names of the permits in use. */
    List<String> permitsInUse(long deadline) throws KeeperException, InterruptedException, TimeoutException {
        return session.children(deadline, leases()).stream().filter(name -> name.contains(LEASE_INFIX)).toList();
    }

    /**
     * Returns the stored limit. If there is none, it stores the wanted one.
     *
     * @throws LockkeeperException if the two limits differ, or if there is neither. A wanted limit of 0 is none
     */
    int ensureLimit(int wanted, long deadline) throws KeeperException, InterruptedException, TimeoutException {
        Session.Znode stored = session.read(deadline, limit(), null);
        if (stored == null || parseLimit(stored) != wanted && (wanted != 0 || parseLimit(stored) == 0)) {
            // The read waits for the sync, so a member whose copy is old cannot cause an error.
            session.zooKeeper().sync(directory, (code, p, c) -> {}, null);
            stored = session.read(deadline, limit(), null);
        }
        while (stored == null || stored.text().isEmpty()) { // an empty znode can be the directory of a lock
            if (wanted == 0) {
                throw failure("it has no limit yet; pass its number of permits as the limit");
            }
            storeLimit(wanted, stored, deadline);
            stored = session.read(deadline, limit(), null);
        }
        if (stored.data().length != Integer.BYTES) {
            throw failure("\"" + session.nameOf(limit()) + "\" is in use as a value; choose another name");
        }
        int limit = parseLimit(stored);
        if (wanted != 0 && wanted != limit) {
            throw failure("its limit is " + limit + ", not " + wanted + "; pass 0 to use the stored limit, or change"
                    + " that with lockkeeper set-limit");
        }
        return limit;
    }

    /** Stores the limit, unless another client is faster. */
    private void storeLimit(int limit, Session.Znode old, long deadline)
            throws KeeperException, InterruptedException, TimeoutException {
        byte[] data = ByteBuffer.allocate(Integer.BYTES).putInt(limit).array();
        Op check = Op.check(queue(), -1);
        session.commitBelow(queue(), deadline, List.of(check));
        try {
            // Without the check of another child, members would make the directory persistent, as for kazoo.
            session.commit(deadline, check, old == null ? session.create(limit(), data, PERSISTENT)
                    : Op.setData(limit(), data, old.stat().getVersion()));
        } catch (KeeperException.NodeExistsException | KeeperException.BadVersionException
                | KeeperException.NoNodeException ignored) {
            // Another client has stored a limit, or the leader has deleted an empty directory. The caller reads again.
        }
    }

    /** Returns 0 for a missing znode, and for data that is no limit. */
    private static int parseLimit(Session.Znode znode) {
        boolean isLimit = znode != null && znode.data() != null && znode.data().length == Integer.BYTES;
        return isLimit ? Math.max(0, ByteBuffer.wrap(znode.data()).getInt()) : 0;
    }

    LockkeeperException failure(String problem) {
        return new LockkeeperException("semaphore \"" + session.nameOf(directory) + "\": " + problem, null);
    }
}

package io.github.lockkeeper;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.time.Duration;
import java.util.concurrent.TimeoutException;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;

/**
 * The time in which a job must not start again. Its end is the value NAME/not-before, which "lockkeeper once" and the
 * other clients use too. All times are Unix milliseconds by the raft leader's clock.
 */
final class Gap {
    private static final long CLOCK_TOLERANCE_MILLIS = Duration.ofMinutes(5).toMillis();

    private final Hold hold;
    private final Session session;
    private final String path;
    private final long granted;
    private final long requestedNanos; // by System.nanoTime, before the hold's znode was created
    private long end;

    Gap(Hold hold, long requestedNanos) {
        this.hold = hold;
        this.session = hold.contender.session;
        this.path = hold.contender.directory + "/not-before";
        this.granted = hold.stat.getCtime();
        this.requestedNanos = requestedNanos;
    }

    /** Starts a gap at the grant of the hold. It returns false, and changes nothing, within an earlier run's gap. */
    boolean begin(Duration length) throws InterruptedException {
        long deadline = deadline();
        if (blocks(run(deadline, () -> session.read(deadline, path, null)))) {
            return false;
        }
        store(granted, length, deadline);
        return true;
    }

    /** Makes the gap last at least this long from now. */
    void extend(Duration length) throws InterruptedException {
        store(granted + NANOSECONDS.toMillis(System.nanoTime() - requestedNanos), length, deadline());
    }

    private boolean blocks(Session.Znode value) {
        String text = value == null || value.data() == null ? "" : new String(value.data(), UTF_8).strip();
        if (text.isEmpty()) {
            return false;
        }
        if (!text.matches("-?\\d{1,18}")) { // the data of another program, which a new gap would overwrite
            throw new LockkeeperException(
                    path + " is not a time in milliseconds; delete that value, or give the job another name", null);
        }
        long notBefore = Long.parseLong(text);
        long written = value.stat().getMtime();
        // A gap that was written far in the future comes from a wrong clock.
        return notBefore > granted && written - granted <= Math.max(notBefore - written, CLOCK_TOLERANCE_MILLIS);
    }

    private void store(long from, Duration length, long deadline) throws InterruptedException {
        long millis = NANOSECONDS.toMillis(NANOSECONDS.convert(length)); // at most 292 years, so no overflow
        if (millis <= 0 || from + millis <= end) {
            return;
        }
        byte[] data = Long.toString(from + millis).getBytes(UTF_8);
        run(deadline, () -> {
            boolean exists = session.read(deadline, path, null) != null;
            Op write = exists ? Op.setData(path, data, -1) : session.create(path, data, CreateMode.PERSISTENT);
            session.commit(deadline, Op.check(hold.contender.path(), -1), write);
            return null;
        });
        end = from + millis;
    }

    private long deadline() {
        return System.nanoTime() + Session.requestNanos(session.curator());
    }

    private <T> T run(long deadline, Session.Repeatable<T> requests) throws InterruptedException {
        try {
            return Session.repeat(deadline, requests);
        } catch (KeeperException | TimeoutException e) {
            hold.check();
            throw new LockkeeperException("use " + path + ": " + e, e);
        }
    }
}

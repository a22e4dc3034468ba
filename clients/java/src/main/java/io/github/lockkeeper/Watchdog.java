package io.github.lockkeeper;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.lang.reflect.InaccessibleObjectException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import javax.security.auth.login.Configuration;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ConnectStringParser;
import org.apache.zookeeper.client.ZKClientConfig;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves a session away from a silent member while its holds can still be confirmed. ZooKeeper's client would wait until
 * they are lost. A session has one watchdog, for as long as it has holds or waiters. See "A Java hold counts from the
 * sending of an answered request" in docs/adr.
 */
final class Watchdog {
    private static final Logger LOG = LoggerFactory.getLogger(Watchdog.class);

    private static final long CHECK_NANOS = MILLISECONDS.toNanos(100);

    /** The most that one check adds to a silence. After a pause of this process, answers may wait in the socket. */
    private static final long MAX_STEP_NANOS = MILLISECONDS.toNanos(500);

    /** The silence after which the members' names are looked up. */
    private static final long LOOKUP_NANOS = MILLISECONDS.toNanos(300);

    /** The shortest silence that closes a connection. A healthy member is silent during an election. */
    private static final long MIN_SILENCE_NANOS = SECONDS.toNanos(3);

    private static final int PROBES_PER_TIMEOUT = 5;

    /** The share of the session timeout that a hold needs to reach the next member. */
    private static final double MOVE_SHARE = 0.2;

    /** ZooKeeper's client shows its counters only in toString. Callbacks would be late behind a backlog. */
    private static final Pattern COUNTERS = Pattern.compile(" recv:(\\d+) .* pendingresp:(\\d+)");

    private static final Map<ZooKeeper, Watchdog> RUNNING = new IdentityHashMap<>(); // also guards users and holds

    /** The number of messages that have arrived, and whether a request on the current connection is unanswered. */
    private record Traffic(long received, boolean unanswered) {}

    private final Session session;
    private final String path; // a path that the session's account may use
    private final Set<Hold> holds = new HashSet<>();
    private int users;

    // Only the timer's thread uses these.
    private Traffic traffic;
    private long unchangedNanos;
    private long checkedAt;

    private Watchdog(Contender contender) {
        this.session = contender.session;
        this.path = contender.directory;
    }

    /**
     * Watches the contender's session until the result is run, which must happen exactly once. The hold is null for a
     * waiter.
     */
    static Runnable watch(Contender contender, Hold hold) {
        synchronized (RUNNING) {
            Watchdog watchdog = RUNNING.computeIfAbsent(contender.session.zooKeeper(), key -> start(contender));
            watchdog.users++;
            if (hold != null) {
                watchdog.holds.add(hold);
            }
            return () -> watchdog.remove(hold);
        }
    }

    private static Watchdog start(Contender contender) {
        // Each reconnect would wait for a reverse lookup whose result only SASL uses, and members have no SASL.
        ZKClientConfig config = contender.session.zooKeeper().getClientConfig();
        if (!hasSaslLogin(config)) {
            config.setProperty(ZKClientConfig.ZK_SASL_CLIENT_CANONICALIZE_HOSTNAME, "false");
        }
        var watchdog = new Watchdog(contender);
        Clock.after(CHECK_NANOS, watchdog::check);
        return watchdog;
    }

    /** Whether the program logs in to a ZooKeeper. That client may share the configuration, and need the lookup. */
    private static boolean hasSaslLogin(ZKClientConfig config) {
        String section = config.getProperty(
                ZKClientConfig.LOGIN_CONTEXT_NAME_KEY, ZKClientConfig.LOGIN_CONTEXT_NAME_KEY_DEFAULT);
        try {
            return Configuration.getConfiguration().getAppConfigurationEntry(section) != null;
        } catch (SecurityException | IllegalArgumentException e) {
            return false; // the JAAS file cannot be read, or another library's configuration lacks the section
        }
    }

    private void remove(Hold hold) {
        synchronized (RUNNING) {
            users--;
            holds.remove(hold);
        }
    }

    private void check() {
        synchronized (RUNNING) {
            if (users == 0) {
                RUNNING.remove(session.zooKeeper());
                return;
            }
        }
        Clock.after(CHECK_NANOS, this::check);
        long before = unchangedNanos;
        measure();
        if (traffic == null) {
            return;
        }
        if (!traffic.unanswered()) {
            if (unchangedNanos >= session.timeoutNanos() / PROBES_PER_TIMEOUT) { // a waiter sends no requests
                unchangedNanos = 0;
                probe();
            }
        } else if (before < LOOKUP_NANOS && unchangedNanos >= LOOKUP_NANOS) {
            lookUpMembers();
        } else if (unchangedNanos >= MIN_SILENCE_NANOS && mustLeave()) {
            unchangedNanos = 0;
            Clock.daemon("lockkeeper-reconnect", this::disconnect).start();
        }
    }

    /** Reports whether a hold cannot wait longer. Late answers before the silence may have used up its time. */
    private boolean mustLeave() {
        List<Hold> current;
        synchronized (RUNNING) { // a hold takes this monitor inside its own
            current = List.copyOf(holds);
        }
        long timeout = session.timeoutNanos();
        boolean isLong = unchangedNanos >= timeout / 3;
        return current.stream().anyMatch(hold -> isLong || hold.safeNanos() <= timeout * MOVE_SHARE);
    }

    /** Updates traffic, which is null without a connection, and the time since its last change. */
    private void measure() {
        var counters = COUNTERS.matcher(session.zooKeeper().toString());
        Traffic current = null;
        if (session.zooKeeper().getState().isConnected() && counters.find()) {
            current = new Traffic(Long.parseLong(counters.group(1)), !"0".equals(counters.group(2)));
        }
        long now = System.nanoTime();
        long elapsed = Math.min(now - checkedAt, MAX_STEP_NANOS);
        unchangedNanos = current != null && current.equals(traffic) ? unchangedNanos + elapsed : 0;
        traffic = current;
        checkedAt = now;
    }

    /** Sends a request that a member answers only with a quorum. */
    private void probe() {
        session.zooKeeper().sync(path, (code, p, c) -> {}, null);
    }

    /** Fills the JVM's cache of names. ZooKeeper's client looks up the next member only after it has left this one. */
    private void lookUpMembers() {
        String members = session.curator().getZookeeperClient().getCurrentConnectionString();
        for (var address : new ConnectStringParser(members).getServerAddresses()) {
            Clock.daemon("lockkeeper-lookup", () -> {
                try {
                    InetAddress.getAllByName(address.getHostString());
                } catch (UnknownHostException ignored) {
                    // ZooKeeper's client reports it if it needs this member.
                }
            }).start();
        }
    }

    /** Closes the connection, and keeps the session. It can block. */
    private void disconnect() {
        try {
            session.closeSocket();
            probe(); // the client's thread notices the closed socket only when it has something to send
            LOG.warn("Closed the connection to a member that does not answer, to keep the session's locks");
        } catch (ReflectiveOperationException | InaccessibleObjectException e) {
            LOG.warn("Cannot close the connection to a member that does not answer", e);
        }
    }
}

import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.data.Stat;

/**
 * Takes and releases locks with Curator until standard input ends.
 *
 * It acquires one lock that no other client uses, and measures the longest time for an acquire and its release.
 * It acquires a lock that all clients share, and records this in a journal. It holds a third lock until the end.
 * The arguments are the servers, the session timeout in milliseconds, the paths of these three locks and the
 * journal's path. Any exception, and the loss of the session, end the program with an error.
 */
public class CuratorClient {
    static class Mutex extends InterProcessMutex {
        Mutex(CuratorFramework client, String path) { super(client, path); }
        String znode() { return getLockPath(); }
    }

    static final long ROUND_PAUSE_MILLIS = Long.getLong("roundPauseMillis", 0); // after each release of the unshared lock

    static volatile boolean stop;
    static int suspended, cycles; // main reads them after their threads have ended
    static long longest;

    public static void main(String[] args) {
        try {
            run(args);
        } catch (Throwable e) {
            e.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    static void run(String[] args) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], Integer.parseInt(args[1]), 5_000, new RetryNTimes(100, 50));
        client.getConnectionStateListenable().addListener((c, state) -> {
            if (state == ConnectionState.SUSPENDED) suspended++;
            if (state == ConnectionState.LOST) {
                System.err.println("Curator reports the state LOST");
                System.exit(1);
            }
        });
        client.start();
        Mutex own = new Mutex(client, args[2]), shared = new Mutex(client, args[3]), held = new Mutex(client, args[4]);
        FileOutputStream journal = new FileOutputStream(args[5], true);
        held.acquire();
        Stat before = client.checkExists().forPath(held.znode());
        System.out.println("says ready " + before.getCzxid());
        Thread listener = new Thread(() -> {
            try {
                while (System.in.read() >= 0) { }
            } catch (IOException e) {
                // The test has ended, so this program ends too.
            }
            stop = true;
        });
        listener.setDaemon(true);
        listener.start();
        Thread alone = new Thread(() -> {
            try {
                for (; !stop; cycles++) {
                    long start = System.nanoTime();
                    own.acquire();
                    own.release();
                    longest = Math.max(longest, System.nanoTime() - start);
                    Thread.sleep(ROUND_PAUSE_MILLIS);
                }
            } catch (Throwable e) {
                e.printStackTrace();
                System.exit(1);
            }
        });
        alone.start();
        while (!stop) {
            shared.acquire();
            note(journal, "enter curator");
            note(journal, "holds curator " + client.checkExists().forPath(shared.znode()).getCzxid());
            note(journal, "leave curator");
            shared.release();
        }
        alone.join();
        Stat after = client.checkExists().forPath(held.znode());
        if (after == null || after.getCzxid() != before.getCzxid()
                || after.getEphemeralOwner() != client.getZookeeperClient().getZooKeeper().getSessionId())
            throw new IllegalStateException("the held lock's znode changed from " + before + " to " + after);
        held.release();
        client.close();
        System.out.println("says held " + cycles + " " + longest / 1_000_000 + " " + suspended);
    }

    /** Appends a line in one write, so that the order of the lines is right across all processes. */
    static void note(FileOutputStream journal, String line) throws IOException {
        journal.write((line + "\n").getBytes(StandardCharsets.UTF_8));
    }
}

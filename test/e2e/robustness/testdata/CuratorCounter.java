import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryOneTime;

/** Counts in files that only locks protect, with Curator. See startProgram in programs_test.go. */
public class CuratorCounter {
    static class Mutex extends InterProcessMutex {
        Mutex(CuratorFramework client, String path) { super(client, path); }
        String znode() { return getLockPath(); }
    }

    static final String COUNT = "%010d %016d %019d %-12s\n";
    static final int SIZE = String.format(COUNT, 0, 0, 0, "").length();
    static volatile boolean stopping;

    public static void main(String[] args) throws Exception {
        Thread listener = new Thread(() -> {
            try {
                while (System.in.read() >= 0) { }
            } catch (IOException e) {
                // The test has ended, so this program ends too.
            }
            stopping = true;
        });
        listener.setDaemon(true);
        listener.start();
        while (!stopping) {
            AtomicInteger losses = new AtomicInteger(); // how often the client may have lost its locks
            CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], Integer.parseInt(args[1]), 5_000, new RetryOneTime(500));
            client.getConnectionStateListenable().addListener((c, state) -> {
                if (state == ConnectionState.SUSPENDED || state == ConnectionState.LOST) losses.incrementAndGet();
            });
            client.start();
            try {
                use(client, losses, args);
            } catch (Exception e) { // the session may be lost: begin a new one
                System.err.println("Curator: " + e);
            } finally {
                client.close();
            }
        }
        System.exit(0);
    }

    /** Acquires and releases locks until the connection fails. */
    static void use(CuratorFramework client, AtomicInteger losses, String[] args) throws Exception {
        while (!stopping) {
            int index = ThreadLocalRandom.current().nextInt((args.length - 3) / 2);
            Mutex mutex = new Mutex(client, args[3 + 2 * index]);
            if (!mutex.acquire(30, TimeUnit.SECONDS)) continue;
            int before = losses.get(), counted = 0;
            long token = client.checkExists().forPath(mutex.znode()).getCzxid();
            BooleanSupplier held = () -> losses.get() == before && client.getZookeeperClient().isConnected();
            for (int i = ThreadLocalRandom.current().nextInt(4); i >= 0 && count(args[4 + 2 * index], token, args[2], held); i--) counted++;
            mutex.release();
            System.out.println("says counted " + index + " " + counted);
        }
    }

    /** Counts once, and returns whether it did. */
    static boolean count(String path, long token, String name, BooleanSupplier held) throws Exception {
        try (RandomAccessFile file = new RandomAccessFile(path, "rw")) {
            long number = file.length() / SIZE;
            if (number > 0) {
                byte[] last = new byte[SIZE];
                file.seek((number - 1) * SIZE);
                file.readFully(last);
                String text = new String(last, StandardCharsets.UTF_8).trim();
                if (Long.parseLong(text.split(" ")[1]) > token) {
                    if (held.getAsBoolean()) System.out.println("says violation token " + token + " still holds; the last count is " + text);
                    return false;
                }
            }
            Thread.sleep(1);
            if (!held.getAsBoolean()) return false;
            file.seek(number * SIZE);
            file.write(String.format(COUNT, number + 1, token, System.currentTimeMillis() * 1_000_000, name).getBytes(StandardCharsets.UTF_8));
            return true;
        }
    }
}

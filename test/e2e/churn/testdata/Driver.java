import io.github.lockkeeper.*;
import java.lang.management.*;
import java.time.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.locks.Lock;
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.apache.curator.framework.*;
import org.apache.curator.retry.RetryForever;

/** The driver of the Java library. ../README.md describes its protocol. */
public class Driver {
    static final Duration BRIEF = Duration.ofMillis(10);

    public static void main(String... args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        CuratorFramework curator = connect(args[0]);
        Lockkeeper locks = new Lockkeeper(curator);
        LockkeeperLockProvider jobs = new LockkeeperLockProvider(locks);
        int rounds = 0;
        for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
            String name = input.nextLine();
            if (name.equals("heap")) {
                System.out.println("says " + liveHeap());
                continue;
            }
            new Lockkeeper(curator, name.substring(0, 256)).lock(name + "/lock").close();
            for (Lock lock : List.of(locks.reentrantLock(name + "/a"), locks.readWriteLock(name + "/b").readLock())) {
                lock.lock();
                lock.unlock();
            }
            jobs.lock(new LockConfiguration(Instant.now(), name + "/job", Duration.ofHours(1), Duration.ZERO)).orElseThrow().unlock();
            giveUp(locks, name + "/busy");
            if (rounds++ % 10 == 0) { // ZooKeeper's client sleeps when it closes
                try (CuratorFramework other = connect(args[0])) {
                    new Lockkeeper(other).lock(name + "/client").close();
                }
            }
            lose(locks, name + "/forced");
            System.out.println("says done");
        }
    }

    static CuratorFramework connect(String servers) throws InterruptedException {
        CuratorFramework client = CuratorFrameworkFactory.newClient(servers, 40_000, 40_000, new RetryForever(100));
        client.start();
        client.blockUntilConnected();
        return client;
    }

    static void giveUp(Lockkeeper locks, String name) throws InterruptedException {
        Thread waiter = new Thread(() -> {
            try {
                throw new AssertionError("got " + locks.lock(name));
            } catch (InterruptedException expected) {
                // the wait is cancelled
            }
        });
        waiter.start();
        if (locks.tryLock(name).isPresent() || locks.tryLock(name, BRIEF).isPresent()) {
            throw new AssertionError("got a busy lock");
        }
        waiter.interrupt();
        waiter.join();
    }

    static void lose(Lockkeeper locks, String name) throws InterruptedException {
        CountDownLatch lost = new CountDownLatch(1);
        try (Hold hold = locks.lock(name)) {
            hold.onLoss(loss -> lost.countDown());
            System.out.println("says held");
            lost.await();
        } catch (LockLostException expected) {
            // close reports the loss
        }
    }

    static long liveHeap() {
        System.gc();
        return ManagementFactory.getMemoryPoolMXBeans().stream()
                .filter(pool -> pool.getType() == MemoryType.HEAP)
                .mapToLong(pool -> pool.getCollectionUsage().getUsed())
                .sum();
    }
}

import io.github.lockkeeper.*;
import java.util.*;
import java.util.concurrent.*;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryNTimes;

/** For each kind of lock in its input, lets threads wait for one lock, and prints the CPU time. Arguments: SERVER THREADS. */
public class Waiters {
    static CuratorFramework curator;
    static Lockkeeper lockkeeper;

    public static void main(String... args) throws Exception {
        curator = CuratorFrameworkFactory.newClient(args[0], 40_000, 40_000, new RetryNTimes(3, 1000));
        curator.start();
        lockkeeper = new Lockkeeper(curator);
        for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
            String kind = input.nextLine();
            System.gc(); // a round does not pay for the garbage of the last one
            long before = cpuMillis();
            serve(kind, "waiters/" + UUID.randomUUID(), Integer.parseInt(args[1]));
            System.out.println("says took " + (cpuMillis() - before));
        }
        System.exit(0);
    }

    /** Holds the lock until all threads are in its queue, and returns when each has had it. */
    static void serve(String kind, String name, int threads) throws Exception {
        List<FutureTask<Void>> waiters = new ArrayList<>();
        try (AutoCloseable first = acquire(kind, name)) {
            int znodesEach = children(name);
            for (int i = 0; i < threads; i++) {
                waiters.add(new FutureTask<>(() -> {
                    acquire(kind, name).close();
                    return null;
                }));
                new Thread(waiters.get(i)).start();
            }
            while (children(name) < (threads + 1) * znodesEach) {
                Thread.sleep(100);
            }
        }
        for (FutureTask<Void> waiter : waiters) {
            waiter.get();
        }
    }

    static AutoCloseable acquire(String kind, String name) throws Exception {
        if (kind.equals("Hold")) {
            return lockkeeper.lock(name);
        }
        if (kind.equals("Lock")) {
            HoldLock lock = lockkeeper.reentrantLock(name);
            lock.lock();
            return lock::unlock;
        }
        var mutex = new InterProcessMutex(curator, "/" + name); // a shared one would wake all its threads at each release
        mutex.acquire();
        return mutex::release;
    }

    static int children(String name) throws Exception {
        return curator.checkExists().forPath("/" + name).getNumChildren();
    }

    static long cpuMillis() {
        return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toMillis();
    }
}

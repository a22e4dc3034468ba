import io.github.lockkeeper.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.regex.*;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.retry.RetryForever;

/**
 * The commands "lock" and "release" of the drivers' protocol, each lock in a thread of its own. The first word of
 * "owner" chooses the kind of lock: "Lock", "ReadWriteLock" or "Curator". Argument: SERVERS.
 */
public class ReadWriteDriver {
    static final Map<String, CompletableFuture<String>> releases = new ConcurrentHashMap<>(); // by the id of the lock
    static Lockkeeper lockkeeper;
    static CuratorFramework curator;

    public static void main(String... args) {
        lockkeeper = new Lockkeeper(connect(args[0]));
        curator = connect(args[0]);
        for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
            String command = input.nextLine();
            if (field(command, "do").equals("lock")) {
                new Thread(() -> hold(command)).start();
            } else {
                releases.remove(field(command, "target")).complete(field(command, "id"));
            }
        }
        System.exit(0);
    }

    static CuratorFramework connect(String servers) {
        CuratorFramework client = CuratorFrameworkFactory.newClient(servers, 40_000, 40_000, new RetryForever(100));
        client.start();
        return client;
    }

    static void hold(String command) {
        String id = field(command, "id");
        var release = new CompletableFuture<String>();
        releases.put(id, release);
        try {
            AutoCloseable unlock = acquire(field(command, "owner"), field(command, "name"), field(command, "shared").equals("true"));
            emit(id, "held");
            id = release.get();
            unlock.close();
            emit(id, "done");
        } catch (Exception e) {
            e.printStackTrace();
            emit(id, "error");
        }
    }

    static AutoCloseable acquire(String kind, String name, boolean shared) throws Exception {
        if (kind.startsWith("Curator")) {
            var both = new InterProcessReadWriteLock(curator, "/" + name);
            InterProcessMutex side = shared ? both.readLock() : both.writeLock();
            side.acquire();
            return side::release;
        }
        HoldReadWriteLock both = lockkeeper.readWriteLock(name);
        HoldLock lock = kind.equals("Lock") ? lockkeeper.reentrantLock(name) : shared ? both.readLock() : both.writeLock();
        lock.lock();
        lock.lock();
        lock.unlock(); // the outer call still holds
        return lock::unlock;
    }

    /** Returns a number, a boolean or a string without escapes, or "" if the field is missing. */
    static String field(String json, String name) {
        Matcher match = Pattern.compile("\"" + name + "\":\"?([^\",}]*)").matcher(json);
        return match.find() ? match.group(1) : "";
    }

    static void emit(String id, String event) {
        System.out.println("{\"id\":" + id + ",\"event\":\"" + event + "\"}");
    }
}

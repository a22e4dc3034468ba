import java.util.concurrent.*;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;

/**
 * Holds locks with Curator, each in a session of its own. The arguments are the servers, the session timeout in
 * milliseconds and the number of locks. It prints "held" when it has all. After each client's first reconnect, it prints
 * "kept" if the client still has its session and its lock, and otherwise "lost".
 */
public class Holders {
    static class Mutex extends InterProcessMutex {
        Mutex(CuratorFramework client, String path) { super(client, path); }
        String znode() { return getLockPath(); }
    }

    public static void main(String[] args) throws Exception {
        for (int i = 0; i < Integer.parseInt(args[2]); i++) {
            CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], Integer.parseInt(args[1]), 15_000, new RetryForever(100));
            client.start();
            Mutex mutex = new Mutex(client, "/locks/" + i);
            mutex.acquire();
            String znode = mutex.znode();
            long session = client.getZookeeperClient().getZooKeeper().getSessionId();
            CompletableFuture<ConnectionState> next = new CompletableFuture<>();
            client.getConnectionStateListenable().addListener((c, state) -> {
                if (state == ConnectionState.RECONNECTED || state == ConnectionState.LOST) next.complete(state);
            });
            new Thread(() -> System.out.println(next.join() == ConnectionState.RECONNECTED && owns(client, znode, session) ? "kept" : "lost")).start();
        }
        System.out.println("held");
        Thread.currentThread().join();
    }

    static boolean owns(CuratorFramework client, String znode, long session) {
        try {
            return client.checkExists().forPath(znode).getEphemeralOwner() == session;
        } catch (Exception e) {
            return false;
        }
    }
}

import java.nio.file.*;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;

/**
 * Increments the number in the znode /number, which only an InterProcessMutex protects, until its input has a line.
 * The arguments are the servers, the session timeout in milliseconds, and a file. For each increment, the file gets a
 * line with the new number, the token and the session's id.
 */
public class Counter {
    static class Mutex extends InterProcessMutex {
        Mutex(CuratorFramework client) { super(client, "/lock"); }
        String znode() { return getLockPath(); }
    }

    public static void main(String[] args) {
        try {
            count(args[0], Integer.parseInt(args[1]), Path.of(args[2]));
            System.exit(0);
        } catch (Exception e) {
            e.printStackTrace();
            System.exit(1);
        }
    }

    static void count(String servers, int timeout, Path journal) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.newClient(servers, timeout, timeout, new RetryForever(100));
        client.getConnectionStateListenable().addListener((c, state) -> {
            if (state == ConnectionState.LOST) {
                System.err.println("the session is LOST");
                Runtime.getRuntime().halt(1);
            }
        });
        client.start();
        Mutex mutex = new Mutex(client);
        while (System.in.available() == 0) {
            mutex.acquire();
            long token = client.checkExists().forPath(mutex.znode()).getCzxid();
            int number = Integer.parseInt(new String(client.getData().forPath("/number"))) + 1;
            Thread.sleep(30); // a second holder would read the same number
            client.setData().forPath("/number", Integer.toString(number).getBytes());
            long session = client.getZookeeperClient().getZooKeeper().getSessionId();
            Files.writeString(journal, number + " " + token + " " + session + "\n", StandardOpenOption.APPEND);
            mutex.release();
        }
        client.close();
    }
}

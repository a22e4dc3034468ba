import java.net.URI;
import java.net.http.*;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.ExponentialBackoffRetry;

/** Writes a value while it holds a lock: java CuratorLock.java http://127.0.0.1:7070 orders/42 127.0.0.1:2181 */
public class CuratorLock extends InterProcessMutex {
    CuratorLock(CuratorFramework client, String path) { super(client, path); }

    public static void main(String[] args) throws Exception {
        String server = args[0], name = args[1];
        try (CuratorFramework client = CuratorFrameworkFactory.newClient(args[2], 10_000, 5_000, new ExponentialBackoffRetry(100, 5))) {
            client.start(); // Curator sends the keepalives
            CuratorLock lock = new CuratorLock(client, "/" + name);
            lock.acquire();
            long token = client.checkExists().forPath(lock.getLockPath()).getCzxid();

            System.out.println("token " + token + ": press Enter to write");
            System.in.read();
            // Curator cannot confirm that the lock will outlast a step. So the only step is a write that the member
            // accepts only from the holder. For other work, use Hold.confirm of Lockkeeper's Java library.
            URI result = URI.create(server + "/v1/data/results/" + name + "?lock=" + name + "&if_token=" + token);
            HttpRequest write = HttpRequest.newBuilder(result).PUT(HttpRequest.BodyPublishers.ofString("Java, token " + token)).build();
            HttpResponse<String> response = HttpClient.newHttpClient().send(write, HttpResponse.BodyHandlers.ofString());
            if (response.statusCode() != 200) throw new IllegalStateException(response.body());
            lock.release();
        }
    }
}

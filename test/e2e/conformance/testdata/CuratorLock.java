import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.retry.*;

/** Waits for an InterProcessMutex, prints its token, and releases it after a line of input. Arguments: SERVER PATH. */
public class CuratorLock {
    public static void main(String... args) throws Exception {
        try (CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], new RetryNTimes(3, 1000))) {
            client.start();
            InterProcessMutex mutex = new InterProcessMutex(client, args[1]);
            mutex.acquire();
            String holder = mutex.getParticipantNodes().iterator().next();
            System.out.println("says held " + client.checkExists().forPath(holder).getCzxid());
            System.in.read();
            mutex.release();
        }
    }
}

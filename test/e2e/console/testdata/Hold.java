import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryNTimes;

/** Holds a lock with Curator. The arguments are the server, the path and the owner. The lock is released when the input ends. */
public class Hold {
    public static void main(String... args) throws Exception {
        try (CuratorFramework c = CuratorFrameworkFactory.newClient(args[0], new RetryNTimes(10, 1000))) {
            c.start();
            InterProcessMutex lock = new InterProcessMutex(c, args[1]) {
                @Override
                protected byte[] getLockNodeBytes() {
                    return args[2].getBytes();
                }
            };
            if (!lock.acquire(10, TimeUnit.MINUTES)) {
                throw new Exception("no lock");
            }
            System.in.read();
            lock.release();
        }
        System.exit(0);
    }
}

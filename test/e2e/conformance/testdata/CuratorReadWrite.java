import java.util.*;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.retry.*;

/** For each path in its input, tries both sides of an InterProcessReadWriteLock, and prints how many it got. Argument: SERVER. */
public class CuratorReadWrite {
    public static void main(String... args) throws Exception {
        try (CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], new RetryNTimes(3, 1000))) {
            client.start();
            for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
                InterProcessReadWriteLock lock = new InterProcessReadWriteLock(client, input.nextLine());
                int taken = 0;
                for (InterProcessMutex side : List.of(lock.readLock(), lock.writeLock())) {
                    if (side.acquire(0, TimeUnit.SECONDS)) {
                        taken++;
                        side.release();
                    }
                }
                System.out.println("says took " + taken);
            }
        }
    }
}

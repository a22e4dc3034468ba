import io.github.lockkeeper.*;
import java.time.*;
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.apache.curator.framework.*;
import org.apache.curator.retry.RetryForever;

/** Runs a job under ShedLock, and skips its second run. Arguments: SERVER NAME. */
public class ShedLockJob {
    public static void main(String... args) {
        try (CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], new RetryForever(100))) {
            client.start();
            var provider = new LockkeeperLockProvider(new Lockkeeper(client));
            var job = new LockConfiguration(Instant.now(), args[1], Duration.ofHours(2), Duration.ofHours(1));
            provider.lock(job).orElseThrow().unlock();
            if (provider.lock(job).isPresent()) {
                throw new AssertionError("the job runs twice");
            }
        }
    }
}

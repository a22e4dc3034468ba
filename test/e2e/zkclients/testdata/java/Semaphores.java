import java.util.concurrent.*;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.framework.recipes.shared.*;

/** Curator's semaphore. */
class Semaphores {
    /**
     * Acquires a lease of an InterProcessSemaphoreV2 whose limit is a SharedCount, and reports "held". A
     * number from the test sets the limit. Any other line returns the lease. After "again", a new one is
     * acquired.
     */
    static void permit(Peers.Talk t, CuratorFramework c, String... args) throws Exception {
        try (SharedCount limit = new SharedCount(c, args[0] + "/limit", 2)) {
            limit.start();
            InterProcessSemaphoreV2 s = new InterProcessSemaphoreV2(c, args[0], limit);
            for (String word = "again"; word.equals("again");) {
                Lease lease = s.acquire(60, TimeUnit.SECONDS);
                if (lease == null) throw new IllegalStateException("not acquired");
                t.say("held");
                for (word = t.nextLine(); Character.isDigit(word.charAt(0)); word = t.nextLine()) {
                    limit.setCount(Integer.parseInt(word));
                    t.say("set");
                }
                s.returnLease(lease);
                t.say("returned");
            }
        }
    }
}

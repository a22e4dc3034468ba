import java.util.concurrent.*;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.barriers.*;

/** Curator's barriers. Any line from the test starts the next step. */
class Barriers {
    /** Waits at a DistributedBarrier, then sets it, then removes it. */
    static void barrier(Peers.Talk t, CuratorFramework c, String... args) throws Exception {
        DistributedBarrier b = new DistributedBarrier(c, args[0]);
        t.say("waits");
        t.say(b.waitOnBarrier(60, TimeUnit.SECONDS) ? "passed" : "failed");
        t.nextLine();
        b.setBarrier();
        t.say("set");
        t.nextLine();
        b.removeBarrier();
        t.say("removed");
    }

    /** Enters a DistributedDoubleBarrier of three participants, then leaves it. */
    static void doubleBarrier(Peers.Talk t, CuratorFramework c, String... args) throws Exception {
        DistributedDoubleBarrier d = new DistributedDoubleBarrier(c, args[0], 3);
        t.say(d.enter(60, TimeUnit.SECONDS) ? "entered" : "failed");
        t.nextLine();
        t.say(d.leave(60, TimeUnit.SECONDS) ? "left" : "failed");
    }
}

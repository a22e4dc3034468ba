import java.util.*;
import java.util.concurrent.*;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.zookeeper.data.*;

/** Curator's locks. Each reports "held", and is released after the test's line "release". */
class Locks {
    /**
     * Holds an InterProcessMutex. The test's lines are: "lock PATH" acquires one more lock, "czxid" returns
     * the czxid of the znode of the last lock, "look" returns "there" or "gone" for that znode, "data PATH"
     * returns a znode's data, and "release" releases all locks.
     */
    static void mutex(Peers.Talk t, CuratorFramework c, String... args) throws Exception {
        Deque<InterProcessMutex> held = new ArrayDeque<>();
        for (String[] words = {"lock", args[0]};; words = t.nextLine().split(" ")) {
            switch (words[0]) {
                case "lock":
                    InterProcessMutex m = new InterProcessMutex(c, words[1]);
                    if (!m.acquire(600, TimeUnit.SECONDS)) throw new IllegalStateException("not acquired");
                    held.push(m);
                    t.say("held");
                    break;
                case "czxid":
                    t.say(own(c, held.peek()).getCzxid());
                    break;
                case "look":
                    t.say(own(c, held.peek()) != null ? "there" : "gone");
                    break;
                case "data":
                    c.sync().forPath(words[1]); // the write may have gone to another member
                    t.say(new String(c.getData().forPath(words[1])));
                    break;
                default:
                    while (!held.isEmpty()) held.pop().release();
                    t.say("released");
                    return;
            }
        }
    }

    /** Acquires and releases an InterProcessMutex, a step for each line from the test. */
    static void turns(Peers.Talk t, CuratorFramework c, String... args) throws Exception {
        InterProcessMutex m = new InterProcessMutex(c, args[0]);
        while (true) {
            t.nextLine();
            m.acquire();
            t.say("held");
            t.nextLine();
            m.release();
            t.say("released");
        }
    }

    /** Returns the Stat of the session's own znode in a lock's queue, or null. */
    static Stat own(CuratorFramework c, InterProcessMutex m) throws Exception {
        long session = c.getZookeeperClient().getZooKeeper().getSessionId();
        for (String node : m.getParticipantNodes()) {
            Stat s = c.checkExists().forPath(node);
            if (s != null && s.getEphemeralOwner() == session) return s;
        }
        return null;
    }

    /** Holds the read lock or the write lock of an InterProcessReadWriteLock. */
    static void readWrite(Peers.Talk t, CuratorFramework c, boolean write, String path) throws Exception {
        InterProcessReadWriteLock lock = new InterProcessReadWriteLock(c, path);
        hold(t, write ? lock.writeLock() : lock.readLock());
    }

    /** Holds an InterProcessMultiLock of the paths. */
    static void multi(Peers.Talk t, CuratorFramework c, String... paths) throws Exception {
        hold(t, new InterProcessMultiLock(c, Arrays.asList(paths)));
    }

    static void hold(Peers.Talk t, InterProcessLock lock) throws Exception {
        if (!lock.acquire(600, TimeUnit.SECONDS)) throw new IllegalStateException("not acquired");
        t.say("held");
        t.nextLine();
        lock.release();
        t.say("released");
    }
}

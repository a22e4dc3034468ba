import java.util.concurrent.CountDownLatch;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.Version;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

/** Connects to the address in its argument, and creates, watches and deletes a lock's znode. */
public class Client {
  public static void main(String[] args) throws Exception {
    CountDownLatch connected = new CountDownLatch(1), deleted = new CountDownLatch(1);
    ZooKeeper zk = new ZooKeeper(args[0], 40_000, e -> {
      if (e.getState() == KeeperState.SyncConnected) connected.countDown();
    });
    connected.await();
    zk.create("/java39", new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.CONTAINER);
    String path = zk.create("/java39/x-lock-", new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL_SEQUENTIAL);
    zk.exists(path, e -> deleted.countDown());
    zk.delete(path, -1);
    deleted.await();
    zk.close();
    System.out.println(Version.getFullVersion() + " has used " + path);
  }
}

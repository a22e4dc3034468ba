import java.util.concurrent.CountDownLatch;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooKeeper;

/** Connects to the address in its argument with the login of a JAAS file, and waits until that has failed. */
public class Sasl {
  public static void main(String[] args) throws Exception {
    CountDownLatch failed = new CountDownLatch(1);
    new ZooKeeper(args[0], 40_000, e -> {
      if (e.getState() == KeeperState.AuthFailed) failed.countDown();
    });
    failed.await();
    System.out.println("AuthFailed");
  }
}

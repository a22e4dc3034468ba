import java.util.Scanner;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryNTimes;

/** The commands "connect", "lock" and "release" of the conformance drivers, for Curator with its defaults. */
public class CuratorHolder {
    public static void main(String[] args) throws Exception {
        var curator = CuratorFrameworkFactory.newClient(args[0], new RetryNTimes(3, 1000));
        curator.getConnectionStateListenable().addListener((c, state) -> {
            if (state == ConnectionState.LOST) {
                emit("lost");
            }
        });
        InterProcessMutex lock = null;
        for (var input = new Scanner(System.in); input.hasNextLine(); ) {
            String command = input.nextLine();
            if (command.contains("\"connect\"")) {
                curator.start();
                emit("done");
            } else if (command.contains("\"lock\"")) {
                lock = new InterProcessMutex(curator, command.replaceFirst(".*\"name\":\"([^\"]*)\".*", "/$1"));
                lock.acquire();
                emit("held");
            } else {
                lock.release();
                emit("done");
            }
        }
    }

    private static void emit(String event) {
        System.out.println("{\"event\":\"" + event + "\"}");
    }
}

import io.github.lockkeeper.Hold;
import io.github.lockkeeper.Lockkeeper;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryNTimes;

/** Runs the conformance suite's commands connect, lock and release with the Java library, at the member in ZOOKEEPER. */
final class Driver {
    private static final Map<String, Hold> HOLDS = new ConcurrentHashMap<>();
    private static Lockkeeper client;

    public static void main(String[] arguments) {
        var threads = Executors.newCachedThreadPool();
        var input = new Scanner(System.in);
        while (input.hasNextLine()) {
            String command = input.nextLine();
            threads.execute(() -> run(command));
        }
        System.exit(0);
    }

    private static void run(String command) {
        String id = field(command, "id");
        try {
            switch (field(command, "do")) {
                case "connect" -> {
                    var curator = CuratorFrameworkFactory.builder().connectString(System.getenv("ZOOKEEPER"))
                            .sessionTimeoutMs(Integer.parseInt(field(command, "ttl_ms")))
                            .retryPolicy(new RetryNTimes(3, 1000)).build();
                    curator.start();
                    client = new Lockkeeper(curator);
                    emit(id, "done");
                }
                case "lock" -> {
                    Hold hold = client.lock(field(command, "name"));
                    HOLDS.put(id, hold);
                    emit(id, "held");
                    hold.onLoss(loss -> emit(id, "lost"));
                }
                case "release" -> {
                    HOLDS.get(field(command, "target")).close();
                    emit(id, "done");
                }
                default -> throw new IllegalArgumentException(command);
            }
        } catch (InterruptedException | RuntimeException e) {
            e.printStackTrace();
            emit(id, "error");
        }
    }

    private static String field(String json, String name) {
        return json.replaceFirst(".*\"" + name + "\":\"?([^\",}]*).*", "$1");
    }

    private static void emit(String id, String event) {
        System.out.println("{\"id\":" + id + ",\"event\":\"" + event + "\"}");
    }
}

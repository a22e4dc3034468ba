import io.github.lockkeeper.Hold;
import io.github.lockkeeper.Lockkeeper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryNTimes;

/**
 * The commands "connect", "lock" and "check" of the conformance drivers, for the Java library. Each lock gets a Curator
 * client of its own, for the command's "endpoints", with the settings of docs/programs/java.md.
 */
public class Driver {
    private static final Map<String, Hold> holds = new ConcurrentHashMap<>(); // by the id of their command
    private static int timeoutMillis;

    public static void main(String[] args) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            execute(line);
        }
        System.exit(0);
    }

    private static void execute(String command) {
        String id = field(command, "id");
        switch (field(command, "do")) {
            case "connect" -> {
                timeoutMillis = Integer.parseInt(field(command, "ttl_ms"));
                newClient("localhost:1"); // never started: it only loads the classes
                emit(id, "done", "");
            }
            case "lock" -> new Thread(() -> lock(id, field(command, "name"), field(command, "endpoints"))).start();
            case "check" -> emit(id, holds.get(field(command, "target")).isHeld() ? "done" : "error", "");
            default -> throw new IllegalArgumentException(command);
        }
    }

    private static CuratorFramework newClient(String endpoints) {
        return CuratorFrameworkFactory.builder()
                .connectString(endpoints)
                .sessionTimeoutMs(timeoutMillis)
                .retryPolicy(new RetryNTimes(3, 1000))
                .build();
    }

    private static void lock(String id, String name, String endpoints) {
        Thread.currentThread().setName(name); // the log has it
        try {
            CuratorFramework curator = newClient(endpoints);
            curator.getConnectionStateListenable().addListener((c, state) -> System.err.println(name + " is " + state));
            curator.start();
            Hold hold = new Lockkeeper(curator).lock(name);
            holds.put(id, hold);
            emit(id, "held", ",\"token\":" + hold.token());
            hold.onLoss(loss -> emit(id, "lost", ",\"cause\":\"" + loss.reason() + "\""));
        } catch (InterruptedException | RuntimeException e) {
            e.printStackTrace();
            emit(id, "error", ",\"message\":\"" + e.getClass().getName() + "\"");
        }
    }

    /** Returns a number, or a string without escapes. */
    private static String field(String json, String name) {
        Matcher match = Pattern.compile("\"" + name + "\":(?:(\\d+)|\"([^\"]*)\")").matcher(json);
        match.find();
        return match.group(1) != null ? match.group(1) : match.group(2);
    }

    private static void emit(String id, String event, String fields) {
        System.out.println("{\"id\":" + id + ",\"event\":\"" + event + "\"" + fields + "}");
    }
}

import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import org.apache.curator.framework.*;
import org.apache.curator.retry.*;

/**
 * Runs Curator's recipes side by side. Each has its own client and session.
 *
 * Lines of the input:
 *   start ID SERVERS RECIPE ARGUMENT…   start a recipe
 *   line ID WORDS                       pass a line to the recipe
 *   end ID                              interrupt the recipe
 * Lines of the output:
 *   say ID WORDS                        a message from the recipe
 *   ended ID ERROR                      the recipe has ended; ERROR is empty after success
 */
public class Peers {
    interface Recipe { void run(Talk t, CuratorFramework c, String... args) throws Exception; }

    static final Map<String, Recipe> RECIPES = Map.ofEntries(
        recipe("mutex", Locks::mutex),
        recipe("turns", Locks::turns),
        recipe("multi", Locks::multi),
        recipe("read", (t, c, args) -> Locks.readWrite(t, c, false, args[0])),
        recipe("write", (t, c, args) -> Locks.readWrite(t, c, true, args[0])),
        recipe("semaphore", Semaphores::permit),
        recipe("barrier", Barriers::barrier),
        recipe("double", Barriers::doubleBarrier),
        recipe("selector", Leaders::selector),
        recipe("latch", Leaders::latch),
        recipe("suite", (t, c, args) -> new Suite(t, c.getZookeeperClient().getCurrentConnectionString()).run()));

    static Map.Entry<String, Recipe> recipe(String name, Recipe r) { return Map.entry(name, r); }

    /** The connection between a recipe and its test. */
    static class Talk {
        final String id;
        final BlockingQueue<String> lines = new LinkedBlockingQueue<>(); // the test's lines for the recipe
        Thread thread;

        Talk(String id) { this.id = id; }

        /** Waits for the test's next line. */
        String nextLine() throws InterruptedException { return lines.take(); }

        void say(Object words) { print("say", id, words); }

        void run(String servers, String recipe, String... args) {
            String error = "";
            CuratorFramework c = CuratorFrameworkFactory.newClient(servers, new RetryNTimes(300, 100));
            try {
                c.start();
                RECIPES.get(recipe).run(this, c, args);
            } catch (InterruptedException e) {
                error = "interrupted, because its test has ended";
            } catch (Throwable e) {
                error = e + " at " + Arrays.toString(e.getStackTrace());
            }
            Thread.interrupted(); // clear the flag, so that the client can close its session
            c.close();
            print("ended", id, error);
        }
    }

    static synchronized void print(String verb, String id, Object words) {
        System.out.println(verb + " " + id + " " + words.toString().replace('\n', ' '));
    }

    public static void main(String... args) throws Exception {
        Map<String, Talk> all = new HashMap<>();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null;) {
            String[] words = line.split(" ", 3);
            String id = words[1];
            switch (words[0]) {
                case "start":
                    Talk t = new Talk(id);
                    String[] how = words[2].split(" ");
                    t.thread = new Thread(() -> t.run(how[0], how[1], Arrays.copyOfRange(how, 2, how.length)));
                    all.put(id, t);
                    t.thread.start();
                    break;
                case "line":
                    all.get(id).lines.add(words[2]);
                    break;
                default:
                    all.remove(id).thread.interrupt(); // no effect if the recipe has ended
            }
        }
        System.exit(0);
    }
}

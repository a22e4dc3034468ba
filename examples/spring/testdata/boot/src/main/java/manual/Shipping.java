package manual;

import io.github.lockkeeper.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.CancellationException;
import org.apache.curator.framework.CuratorFramework;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;

/** Work under a lock, with the manual's method that stops it when Spring closes. */
public class Shipping {
    final List<String> items = List.of("book", "pen", "lamp");
    final Lockkeeper lockkeeper;

    Shipping(CuratorFramework curator) {
        lockkeeper = new Lockkeeper(curator);
    }

    {{codeAt "Stop at SIGTERM" "java" 1}}

    void work() {
        try (Hold hold = lockkeeper.lock("orders/42")) {
            for (String item : items) {
                hold.confirm(Duration.ofMinutes(10)); // the test decides when the step ends
                ship(item, hold.token());
            }
        } catch (CancellationException | InterruptedException e) {
            System.out.println("the work has ended: " + e);
        }
    }

    /** A step that lasts until the shutdown waits for it, and then until Enter. An interrupt aborts it. */
    static void ship(String item, long token) throws InterruptedException {
        System.out.println("began the " + item);
        while (Thread.getAllStackTraces().entrySet().stream().noneMatch(Shipping::waitsInStop)) {
            Thread.sleep(20);
        }
        Manual.step("the shutdown waits");
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        System.out.println("shipped the " + item);
    }

    static boolean waitsInStop(Map.Entry<Thread, StackTraceElement[]> thread) {
        return thread.getKey().getState() == Thread.State.WAITING && Arrays.stream(thread.getValue())
                .anyMatch(frame -> frame.getClassName().equals(Lockkeeper.class.getName()) && frame.getMethodName().equals("stop"));
    }
}

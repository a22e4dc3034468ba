package manual;

import io.github.lockkeeper.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.curator.framework.*;
import org.apache.curator.retry.RetryNTimes;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;

/** The manual's code that stops at SIGTERM. Its main method runs it without Spring, at the member in its argument. */
public class Shipping {
    final List<String> items = List.of("book", "pen", "lamp");
    final Lockkeeper lockkeeper;

    Shipping(CuratorFramework curator) {
        lockkeeper = new Lockkeeper(curator);
    }

    {{code "Stop at SIGTERM" "java"}}

    public static void main(String[] args) {
        try (var curator = connect(args[0])) {
            new Shipping(curator).workWithHook(curator);
        }
    }

    static CuratorFramework connect(String member) {
        var curator = CuratorFrameworkFactory.builder().connectString(member)
                .sessionTimeoutMs(3_600_000) // an expiry cannot pass for a release
                .retryPolicy(new RetryNTimes(3, 1000)).build();
        curator.start();
        return curator;
    }

    void workWithHook(CuratorFramework curator) {
        {{codeAt "Stop at SIGTERM" "java" 1}}
        work();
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
        return thread.getKey().getState() == Thread.State.BLOCKED && Arrays.stream(thread.getValue()).limit(1)
                .anyMatch(frame -> frame.getClassName().equals(Shipping.class.getName()) && frame.getMethodName().equals("stop"));
    }
}

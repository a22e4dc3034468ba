package io.github.lockkeeper;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.Deque;
import java.util.Random;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryNTimes;
import org.junit.jupiter.api.AfterEach;

/** Gives each test a lock's name, and closes the test's clients and processes. */
class Fixture {
    /** Session timeouts in milliseconds: for sessions that must expire, and for those that must not. */
    static final int SHORT = 6_000;
    static final int LONG = 40_000;

    // Below the ports that the system assigns, so that a member finds its ports free after a restart.
    private static final AtomicInteger NEXT_PORT = new AtomicInteger(20_000 + new Random().nextInt(10_000));

    final String name = "test/n" + UUID.randomUUID();
    private final Deque<AutoCloseable> resources = new ConcurrentLinkedDeque<>();

    /** The member that most tests share. It ends with this JVM. */
    private static final class Shared {
        static final Member MEMBER = start();

        private static Member start() {
            try {
                return Member.awaitReady(Child.lockkeeper("serve", "--temporary"));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        }
    }

    static Member member() {
        return Shared.MEMBER;
    }

    static CuratorFrameworkFactory.Builder builder(String address, int timeout) {
        return CuratorFrameworkFactory.builder().connectString(address).sessionTimeoutMs(timeout)
                .connectionTimeoutMs(LONG).retryPolicy(new RetryNTimes(3, 100));
    }

    static CuratorFramework connect(CuratorFrameworkFactory.Builder builder) throws InterruptedException {
        CuratorFramework curator = builder.build();
        curator.start();
        assertTrue(curator.blockUntilConnected(2, TimeUnit.MINUTES));
        return curator;
    }

    static String freeAddress() throws IOException {
        while (true) {
            try (var socket = new ServerSocket(NEXT_PORT.getAndIncrement(), 0, InetAddress.getLoopbackAddress())) {
                return "127.0.0.1:" + socket.getLocalPort();
            } catch (BindException ignored) {
                // Try the next port.
            }
        }
    }

    static void await(Callable<Boolean> condition) throws Exception {
        while (!condition.call()) {
            Thread.sleep(20);
        }
    }

    /** Returns when the client has handled the events of all earlier changes. */
    static void awaitEvents(CuratorFramework curator) throws Exception {
        var answered = new CompletableFuture<Void>();
        curator.sync().inBackground((client, event) -> answered.complete(null)).forPath("/");
        answered.get();
    }

    /** Returns after more round trips than a grant needs. */
    static void awaitRoundTrips(CuratorFramework curator) throws Exception {
        for (int i = 0; i < 10; i++) {
            awaitEvents(curator);
        }
    }

    static <T> Future<T> inBackground(Callable<T> call) {
        var task = new FutureTask<>(call);
        Clock.daemon("test", task).start();
        return task;
    }

    static Future<LockLostException> lossOf(Hold hold) {
        var loss = new CompletableFuture<LockLostException>();
        hold.onLoss(loss::complete);
        return loss;
    }

    <T extends AutoCloseable> T closeLater(T resource) {
        resources.push(resource);
        return resource;
    }

    CuratorFramework curator(String address, int timeout) throws InterruptedException {
        return closeLater(connect(builder(address, timeout)));
    }

    CuratorFramework curator() throws InterruptedException {
        return curator(member().zooKeeper(), LONG);
    }

    /** Returns a client with a session of its own. */
    Lockkeeper client() throws InterruptedException {
        return new Lockkeeper(curator());
    }

    Relay relay() throws IOException {
        return closeLater(new Relay(member().zooKeeper(), true));
    }

    void awaitContenders(int count) throws Exception {
        await(() -> member().contenders(name) == count);
    }

    /** Lets a new client wait for the lock, and returns when it is in the queue. */
    Future<Hold> enqueue(Lockkeeper client) throws Exception {
        int before = member().contenders(name);
        Future<Hold> waiter = inBackground(() -> client.lock(name));
        awaitContenders(before + 1);
        return waiter;
    }

    @AfterEach
    void closeResources() throws Exception {
        while (!resources.isEmpty()) {
            resources.pop().close();
        }
    }
}

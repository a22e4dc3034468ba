package io.github.lockkeeper;

import java.time.Duration;
import org.apache.curator.framework.CuratorFramework;

/** Asks for a lock that is held. The thread's name says in which way, so that a warning in the log shows it. */
final class NestingProgram {
    private static final Duration WAIT = Duration.ofSeconds(1);

    private NestingProgram() {}

    public static void main(String[] arguments) throws Exception {
        System.setProperty("org.slf4j.simpleLogger.log.io.github.lockkeeper", "warn");
        String name = arguments[1];
        var interceptor = new Interceptor();
        interceptor.reportTimeout(Integer.MAX_VALUE); // no timer of a hold reads its znode
        try (var curator = Fixture.connect(Fixture.builder(arguments[0], Fixture.LONG).zookeeperFactory(interceptor))) {
            var client = new Lockkeeper(curator);
            client.lock(name).close();
            try (Hold hold = Fixture.inBackground(() -> client.lock(name)).get()) {
                Thread.currentThread().setName("other");
                client.tryLock(hold.name(), WAIT);
            }

            Thread.currentThread().setName("handing");
            for (int i = 0; i < 5; i++) {
                handOver(curator, interceptor, name + "/" + i);
            }

            try (Hold hold = client.lock(name)) {
                Thread.currentThread().setName("trying");
                client.tryLock(name);
                Thread.currentThread().setName("nested");
                new Lockkeeper(curator).tryLock(hold.name(), WAIT);
            }
        }
        System.out.println("done");
    }

    /** Takes a lock twice. Another thread closes the first hold when the second call waits for it. */
    private static void handOver(CuratorFramework curator, Interceptor interceptor, String name) throws Exception {
        var client = new Lockkeeper(curator);
        try (Hold first = client.lock(name)) {
            interceptor.before("read " + first.contender.path(), Clock.daemon("worker", first::close)::start);
            client.lock(name).close();
        }
    }
}

package io.github.lockkeeper;

import java.time.Duration;

/** Asks for a lock that is held. The thread's name says in which way, so that a warning in the log shows it. */
final class NestingProgram {
    private static final Duration WAIT = Duration.ofSeconds(1);

    private NestingProgram() {}

    public static void main(String[] arguments) throws Exception {
        System.setProperty("org.slf4j.simpleLogger.log.io.github.lockkeeper", "warn");
        String name = arguments[1];
        try (var curator = Fixture.connect(Fixture.builder(arguments[0], Fixture.LONG))) {
            var client = new Lockkeeper(curator);
            client.lock(name).close();
            try (Hold hold = Fixture.inBackground(() -> client.lock(name)).get()) {
                Thread.currentThread().setName("other");
                client.tryLock(hold.name(), WAIT);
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
}

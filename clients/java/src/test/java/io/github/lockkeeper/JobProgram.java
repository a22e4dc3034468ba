package io.github.lockkeeper;

import java.time.Duration;
import java.util.Set;
import java.util.concurrent.FutureTask;

/** Starts a ShedLock job that calls System.exit at the end of the standard input. */
final class JobProgram {
    private JobProgram() {}

    public static void main(String[] arguments) throws Exception {
        try (var curator = Fixture.connect(Fixture.builder(arguments[0], Fixture.SHORT));
                var provider = new LockkeeperLockProvider(new Lockkeeper(curator))) {
            var hook = new Thread(provider::close);
            Runtime.getRuntime().addShutdownHook(hook);
            Runtime.getRuntime().addShutdownHook(new Thread(new FutureTask<>(() -> {
                Fixture.await(() -> Set.of(Thread.State.WAITING, Thread.State.TERMINATED).contains(hook.getState()));
                System.out.println("closing");
                return null;
            })));
            provider.lock(ShedLockTest.job(arguments[1], Duration.parse(arguments[2]))).orElseThrow();
            System.out.println("running");
            System.in.readAllBytes();
            System.exit(0);
        }
    }
}

package io.github.lockkeeper;

import java.time.Duration;

/** Starts a ShedLock job that ends with the standard input. */
final class JobProgram {
    private JobProgram() {}

    public static void main(String[] arguments) throws Exception {
        try (var curator = Fixture.connect(Fixture.builder(arguments[0], Fixture.SHORT))) {
            var provider = new LockkeeperLockProvider(new Lockkeeper(curator));
            var lock = provider.lock(ShedLockTest.job(arguments[1], Duration.parse(arguments[2]))).orElseThrow();
            System.out.println("running");
            System.in.readAllBytes();
            lock.unlock();
        }
    }
}

package io.github.lockkeeper;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.lockkeeper.Relay.Cut;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockExtender;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.LockingTaskExecutor.Task;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.apache.zookeeper.ZooDefs.OpCode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ShedLockTest extends Fixture {
    private static final Duration HOUR = Duration.ofHours(1);

    /** The replica's clock is years behind. The provider must not use it. */
    static LockConfiguration job(String name, Duration lockAtLeastFor) {
        return new LockConfiguration(Instant.EPOCH, name, Duration.ofDays(1), lockAtLeastFor);
    }

    @Test
    void theLockIsHeldWhileTheJobRunsAlsoAfterLockAtMostFor() throws Throwable {
        var job = new LockConfiguration(Instant.now(), name, Duration.ofMillis(1), Duration.ZERO);
        new DefaultLockingTaskExecutor(provider()).executeWithLock((Task) () -> {
            Thread.sleep(100);
            Hold hold = LockkeeperLockProvider.currentHold();
            assertEquals(Long.toString(hold.token()), member().get("locks/" + name).field("token"));
            assertFalse(runs());
            hold.check();
        }, job);
        assertThrows(IllegalStateException.class, LockkeeperLockProvider::currentHold);
        assertTrue(runs());
    }

    @Test
    void replicasThatStartTogetherRunTheJobOnce() throws Exception {
        List<LockProvider> replicas = List.of(provider(), provider(), provider());
        for (int round = 0; round < 10; round++) {
            var job = job(name + "/" + round, HOUR);
            var runs = new AtomicInteger();
            var attempts = replicas.stream().map(replica -> inBackground(() -> {
                new DefaultLockingTaskExecutor(replica).executeWithLock((Runnable) runs::incrementAndGet, job);
                return null;
            })).toList();
            for (var attempt : attempts) {
                attempt.get();
            }
            assertEquals(1, runs.get());
        }
    }

    @Test
    void lockAtLeastForEndsByTheClustersClock() throws Exception {
        LockProvider provider = provider();
        SimpleLock lock = provider.lock(job(name, Duration.ofSeconds(2))).orElseThrow();
        long started = LockkeeperLockProvider.currentHold().stat.getCtime();
        lock.unlock();
        await(() -> provider.lock(job(name, Duration.ZERO)).map(next -> {
            assertTrue(LockkeeperLockProvider.currentHold().stat.getCtime() >= started + 2_000);
            next.unlock();
            return true;
        }).orElse(false));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aCrashFreesTheLockAndKeepsLockAtLeastFor(boolean withGap) throws Exception {
        Child replica = closeLater(Child.java(JobProgram.class, member().zooKeeper(), name, withGap ? "PT1H" : "PT0S"));
        replica.awaitLine("running");
        replica.kill();
        awaitContenders(0);
        assertEquals(!withGap, runs());
    }

    @Test
    void theCommandOnceSharesTheGap() throws Exception {
        var curator = curator();
        new LockkeeperLockProvider(new Lockkeeper(curator)).lock(job(name, HOUR)).orElseThrow().unlock();
        curator.close();
        assertFalse(runs());
        assertEquals(9, once("--gap=1h", "--skip-exit-code=9", "--", "true"));
        assertEquals(0, once("--reset"));
        assertTrue(runs());
        assertEquals(0, once("--gap=1h", "--skip-exit-code=9", "--", "true"));
        assertFalse(runs());
    }

    @Test
    void aValueThatIsNotATimeStopsTheJobAndStays() throws Exception {
        String path = "/" + name + "/not-before";
        curator().create().creatingParentsIfNeeded().forPath(path, "tomorrow".getBytes(UTF_8));
        LockProvider provider = provider();
        var error = assertThrows(LockkeeperException.class, () -> provider.lock(job(name, HOUR)));
        assertTrue(error.getMessage().contains("not a time"), error.getMessage());
        assertEquals("tomorrow", new String(curator().getData().forPath(path), UTF_8));
        awaitContenders(0);
    }

    @Test
    void aGapIsWrittenAlthoughItsAnswerIsLost() throws Exception {
        Relay relay = relay();
        var provider = new LockkeeperLockProvider(new Lockkeeper(curator(relay.address(), LONG)));
        SimpleLock lock = provider.lock(job(name, Duration.ZERO)).orElseThrow();
        relay.cutAt(OpCode.multi, Cut.ANSWERS);
        var extended = inBackground(() -> lock.extend(HOUR, HOUR));
        await(() -> member().get("data/" + name + "/not-before").status() == 200);
        relay.heal();
        extended.get().orElseThrow().unlock();
        assertFalse(runs());
    }

    @Test
    void extendNeverShortensTheGap() throws Exception {
        SimpleLock lock = provider().lock(job(name, HOUR)).orElseThrow();
        long end = gapEnd();
        lock = lock.extend(HOUR, Duration.ofMillis(1)).orElseThrow();
        assertEquals(end, gapEnd());
        lock.extend(HOUR.multipliedBy(2), HOUR.multipliedBy(2)).orElseThrow().unlock();
        assertTrue(gapEnd() >= end + HOUR.toMillis());
    }

    @Test
    void aJobLearnsOfItsLossAndCannotExtend() throws Exception {
        var executor = new DefaultLockingTaskExecutor(provider());
        assertThrows(LockExtender.LockCanNotBeExtendedException.class, () -> executor.executeWithLock((Task) () -> {
            member().post("locks/" + name + "/release?force=true").ok();
            lossOf(LockkeeperLockProvider.currentHold()).get();
            LockExtender.extendActiveLock(HOUR, HOUR);
        }, job(name, Duration.ZERO)));
        assertTrue(runs());
    }

    @Test
    void aJobKeepsItsLostLockWhileItsSessionLives() throws Throwable {
        var curator = curator(member().zooKeeper(), 2 * SHORT);
        var lockkeeper = new Lockkeeper(curator);
        new DefaultLockingTaskExecutor(new LockkeeperLockProvider(lockkeeper)).executeWithLock((Task) () -> {
            Hold hold = LockkeeperLockProvider.currentHold();
            // While ZooKeeper's event thread is blocked, holds get no answers, but pings keep the session alive.
            var unblock = new CountDownLatch(1);
            closeLater((AutoCloseable) unblock::countDown);
            Hold plain = lockkeeper.lock(name + "/plain");
            curator.checkExists().inBackground((client, event) -> unblock.await()).forPath("/");
            assertEquals(LockLostException.Reason.UNCONFIRMED, lossOf(hold).get().reason());
            lossOf(plain).get();
            unblock.countDown();
            client().lock(name + "/plain"); // the plain hold's timer has run
            assertTrue(client().tryLock(name, Duration.ofSeconds(2)).isEmpty());
        }, job(name, Duration.ZERO));
        awaitContenders(0);
    }

    @Test
    void aNestedJobHasItsOwnHoldAndAnotherThreadCanUnlock() throws Exception {
        LockProvider provider = provider();
        SimpleLock outer = provider.lock(job(name, Duration.ZERO)).orElseThrow();
        Hold hold = LockkeeperLockProvider.currentHold();
        SimpleLock inner = provider.lock(job(name + "/inner", Duration.ZERO)).orElseThrow();
        assertEquals(name + "/inner", LockkeeperLockProvider.currentHold().name());
        inBackground(Executors.callable(inner::unlock)).get();
        assertSame(hold, LockkeeperLockProvider.currentHold());
        outer.unlock();
    }

    @Test
    void anyNameWorks() throws Exception {
        LockProvider provider = provider();
        for (String any : List.of("TaskScheduler_scheduledTask", "com.example.Jobs.run()", "daily report: 100%",
                "Übersicht", "reports/daily", "/reports/daily", "reports//daily/", "..", "zookeeper", "🚀", "a\tb")) {
            provider.lock(job(any, HOUR)).orElseThrow(() -> new AssertionError(any)).unlock();
            assertTrue(provider.lock(job(any, HOUR)).isEmpty(), any);
        }
    }

    private LockProvider provider() throws InterruptedException {
        return new LockkeeperLockProvider(client());
    }

    /** Reports whether another replica would run the job now. */
    private boolean runs() throws InterruptedException {
        var lock = provider().lock(job(name, Duration.ZERO));
        lock.ifPresent(SimpleLock::unlock);
        return lock.isPresent();
    }

    private long gapEnd() throws Exception {
        return Long.parseLong(new String(curator().getData().forPath("/" + name + "/not-before"), UTF_8));
    }

    private int once(String... arguments) throws Exception {
        var once = Stream.of("once", name, "--timeout=1m", "--endpoints", member().http());
        return closeLater(Child.lockkeeper(Stream.concat(once, Stream.of(arguments)).toArray(String[]::new))).finish();
    }
}

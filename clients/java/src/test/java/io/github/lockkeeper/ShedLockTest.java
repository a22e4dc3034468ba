package io.github.lockkeeper;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.lockkeeper.Relay.Cut;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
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
import net.javacrumbs.shedlock.support.LockException;
import org.apache.zookeeper.ZooDefs.OpCode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ShedLockTest extends Fixture {
    private static final Duration HOUR = Duration.ofHours(1);

    /** The replica's clock is years behind. The provider must not use it. */
    static LockConfiguration job(String name, Duration lockAtLeastFor) {
        return new LockConfiguration(Instant.EPOCH, name, Duration.ofDays(1), lockAtLeastFor);
    }

    /** ShedLock expects a LockException from a provider that fails. */
    static void assertFails(Class<? extends LockkeeperException> cause, Executable call) {
        assertInstanceOf(cause, assertThrows(LockException.class, call).getCause());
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
    void skipsTakeNoLockAlsoIfReplicasStartTogether() throws Exception {
        var curator = curator();
        List<LockProvider> replicas = List.of(provider(), provider(), provider());
        replicas.get(0).lock(job(name, HOUR)).orElseThrow().unlock();
        int before = curator.checkExists().forPath("/" + name).getCversion();
        for (int round = 0; round < 5; round++) {
            for (var skip : replicas.stream().map(each -> inBackground(() -> each.lock(job(name, HOUR)))).toList()) {
                assertTrue(skip.get().isEmpty());
            }
        }
        assertEquals(before + 1, curator.checkExists().forPath("/" + name).getCversion(), "only last-check is new");
    }

    @Test
    void aSkipLeavesOtherDataInLastCheck() throws Exception {
        var curator = curator();
        provider().lock(job(name, HOUR)).orElseThrow().unlock();
        curator.create().forPath("/" + name + "/last-check", "monday".getBytes(UTF_8));
        assertFalse(runs());
        assertEquals("monday", new String(curator.getData().forPath("/" + name + "/last-check"), UTF_8));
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
    void aLateCallRunsTheJobOnlyIfNoOtherReplicaHas(boolean otherRuns) throws Exception {
        var job = job(name, Duration.ofSeconds(1));
        Relay relay = relay();
        var late = new LockkeeperLockProvider(new Lockkeeper(curator(relay.address(), LONG)));
        LockProvider other = provider();
        relay.cutAt(OpCode.getData, Cut.BOTH);
        var call = inBackground(() -> late.lock(job));
        await(relay::isCut);
        if (otherRuns) {
            other.lock(job).orElseThrow().unlock();
        }
        Thread.sleep(1_500);
        relay.heal();
        call.get().ifPresent(SimpleLock::unlock);
        assertEquals(!otherRuns, call.get().isPresent());
    }

    @Test
    void aCallWhoseLockIsLateRepeatsNoRun() throws Exception {
        var job = job(name, Duration.ofSeconds(1));
        Relay relay = relay();
        var late = new LockkeeperLockProvider(new Lockkeeper(curator(relay.address(), LONG)));
        LockProvider other = provider();
        relay.cutAt(OpCode.multi, Cut.BOTH);
        var call = inBackground(() -> late.lock(job));
        await(relay::isCut);
        other.lock(job).orElseThrow().unlock();
        Thread.sleep(1_500);
        relay.heal();
        assertTrue(call.get().isEmpty());
    }

    @Test
    void aLateResponseToTheGrantSkipsNoRun() throws Exception {
        var job = job(name, Duration.ofMillis(100));
        Relay relay = relay();
        var late = new LockkeeperLockProvider(new Lockkeeper(curator(relay.address(), LONG)));
        provider().lock(job).orElseThrow().unlock();
        var observer = curator();
        Thread.sleep(2_000);
        relay.delayAnswers(400); // leaves time between the write of the early check and the request for the lock
        var call = inBackground(() -> late.lock(job));
        await(() -> observer.checkExists().forPath("/" + name + "/last-check") != null);
        relay.cutAt(OpCode.multi, Cut.ANSWERS);
        await(relay::isCut);
        relay.delayAnswers(0);
        Thread.sleep(3_000);
        relay.heal();
        call.get().orElseThrow().unlock();
    }

    @Test
    void aScheduleOfOneSecondSkipsNoTick() throws Exception {
        LockProvider provider = provider();
        for (int tick = 0; tick < 4; tick++) {
            provider.lock(job(name, Duration.ofMillis(100))).orElseThrow().unlock();
            Thread.sleep(1_000);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aCrashFreesTheLockAndKeepsLockAtLeastFor(boolean withGap) throws Exception {
        Child replica = closeLater(Child.java(JobProgram.class, member().zooKeeper(), name, withGap ? "PT1H" : "PT0S"));
        replica.awaitLine("running");
        replica.kill();
        awaitContenders(0);
        assertEquals("died", status().field("result"));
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
    void theContentOfTheGapDecidesAsInTheOtherClients() throws Exception {
        LockProvider provider = provider();
        forEachCase("not-before", (want, job, unchanged) -> {
            String decision;
            try {
                var lock = provider.lock(job(job, HOUR));
                lock.ifPresent(SimpleLock::unlock);
                decision = lock.isPresent() ? "run" : "skip";
            } catch (LockException e) {
                assertTrue(e.getMessage().contains("not a time"), e.getMessage());
                decision = "error";
            }
            assertEquals(want, decision);
            assertEquals(!"run".equals(want), unchanged.call());
            await(() -> member().contenders(job) == 0);
        });
    }

    @Test
    void theValueOfAnotherProgramStays() throws Exception {
        LockProvider provider = provider();
        forEachCase("last-run", (want, job, unchanged) -> {
            provider.lock(job(job, HOUR)).orElseThrow().unlock();
            assertEquals("keep".equals(want), unchanged.call());
        });
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aRunRecordsItsStartAndItsEnd(boolean withGap) throws Exception {
        assertEquals(0, once("--gap=1ms", "--", "sleep", "1"));
        Member.Response before = status();
        SimpleLock lock = provider().lock(job(name, withGap ? HOUR : Duration.ZERO)).orElseThrow();
        assertEquals("running", status().field("result"));
        if (withGap) {
            lock.extend(HOUR.multipliedBy(2), HOUR.multipliedBy(2)).orElseThrow();
            assertEquals("running", status().field("result"));
        }
        Thread.currentThread().interrupt();
        lock.unlock();
        assertTrue(Thread.interrupted());
        Member.Response after = status();
        assertEquals("unknown", after.field("result"));
        assertFalse(after.field("host").isEmpty());
        assertFalse(Instant.parse(after.field("ended")).isBefore(Instant.parse(after.field("started"))));
        assertEquals(before.field("last_success"), after.field("last_success"));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aRunRecordsALossButNoRelease(boolean lost) throws Exception {
        SimpleLock lock = provider().lock(job(name, HOUR)).orElseThrow();
        if (lost) {
            member().post("locks/" + name + "/release?force=true").ok();
            lossOf(LockkeeperLockProvider.currentHold()).get();
        } else {
            LockkeeperLockProvider.currentHold().close();
        }
        lock.unlock();
        assertEquals(lost ? "lost" : "unknown", status().field("result"));
    }

    @Test
    void theEndOfALostRunLeavesTheNextRecord() throws Exception {
        SimpleLock lost = provider().lock(job(name, Duration.ZERO)).orElseThrow();
        member().post("locks/" + name + "/release?force=true").ok();
        SimpleLock next = provider().lock(job(name, Duration.ZERO)).orElseThrow();
        lost.unlock();
        assertEquals("running", status().field("result"));
        next.unlock();
    }

    @Test
    void theUnlockOfALostRunLeavesTheNextHoldOfItsProvider() throws Exception {
        LockProvider shared = provider();
        SimpleLock lost = shared.lock(job(name, Duration.ZERO)).orElseThrow();
        member().post("locks/" + name + "/release?force=true").ok();
        SimpleLock next = shared.lock(job(name, Duration.ZERO)).orElseThrow();
        lost.unlock();
        lost.unlock();
        assertTrue(shared.lock(job(name, Duration.ZERO)).isEmpty());
        LockkeeperLockProvider.currentHold().check();
        next.unlock();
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
    void theEndOfARunIsRecordedAfterAnOutage() throws Exception {
        Relay relay = relay();
        var provider = new LockkeeperLockProvider(new Lockkeeper(curator(relay.address(), LONG)));
        SimpleLock lock = provider.lock(job(name, HOUR)).orElseThrow();
        Hold hold = LockkeeperLockProvider.currentHold();
        relay.cut(Cut.BOTH);
        lock.unlock();
        assertFalse(hold.isHeld());
        relay.heal();
        awaitContenders(0);
        assertEquals("unknown", status().field("result"));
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

    @FunctionalInterface
    private interface Case {
        void check(String want, String job, Callable<Boolean> unchanged) throws Exception;
    }

    /** Stores each content from the file that all clients' tests share as the value of a new job, and checks it. */
    private void forEachCase(String key, Case test) throws Exception {
        var curator = curator();
        List<String> lines = Files.readAllLines(Path.of("../../internal/model/job/testdata", key + ".txt"));
        for (String line : lines.stream().filter(each -> !each.startsWith("#")).toList()) {
            String job = name + "/" + lines.indexOf(line);
            String path = "/" + job + "/" + key;
            String[] words = line.split(" ", 2);
            byte[] content = words[1].substring(1, words[1].length() - 1).translateEscapes().getBytes(UTF_8);
            curator.create().creatingParentsIfNeeded().forPath(path, content);
            Callable<Boolean> unchanged = () -> Arrays.equals(content, curator.getData().forPath(path));
            assertAll(line, () -> test.check(words[0], job, unchanged));
        }
    }

    private Member.Response status() throws Exception {
        return member().get("locks/" + name + "?consistency=linearizable").ok();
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

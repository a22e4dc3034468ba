import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MICROSECONDS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.github.lockkeeper.*;
import java.io.IOException;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;

/**
 * Counts in files that only locks protect, with the Java library. See startProgram in programs_test.go. One Curator
 * client serves all threads and outlives its sessions, so an entry that a failed call leaves behind blocks its lock.
 */
public class LibraryCounter {
    enum Api { HOLD, LOCK, WRITER, READER }

    enum Call { TRY, TIMED, INTERRUPTIBLE, PLAIN }

    record Counter(int index, String lock, String file) {}

    static final String COUNT = "%010d %016d %019d %-12s\n";
    static final int SIZE = String.format(COUNT, 0, 0, 0, "").length();
    static final List<Api> THREADS = List.of(Api.HOLD, Api.LOCK, Api.WRITER, Api.READER, Api.READER);
    static final ScheduledExecutorService INTERRUPTS = Executors.newSingleThreadScheduledExecutor();
    static final Map<String, LongAdder> OUTCOMES = new ConcurrentSkipListMap<>();

    static final List<Counter> counters = new ArrayList<>();
    static Lockkeeper lockkeeper;
    static String client;
    static volatile boolean stopping;

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            e.printStackTrace();
            violation(e.toString());
        });
        CuratorFramework curator = CuratorFrameworkFactory.newClient(args[0], Integer.parseInt(args[1]), 5_000, new RetryOneTime(500));
        curator.start();
        lockkeeper = new Lockkeeper(curator);
        client = args[2];
        for (int i = 3; i < args.length; i += 2) {
            counters.add(new Counter(counters.size(), args[i].substring(1), args[i + 1]));
        }
        Thread rounds = new Thread(LibraryCounter::runRounds);
        rounds.start();
        System.in.transferTo(OutputStream.nullOutputStream());
        stopping = true;
        rounds.join();
        curator.close();
        System.err.println("The Java library's calls: " + OUTCOMES);
        System.exit(0);
    }

    /** A round ends when each thread has had a lock. So one thread that hangs stops the progress of the whole client. */
    static void runRounds() {
        while (!stopping) {
            CompletableFuture.allOf(THREADS.stream()
                    .map(api -> CompletableFuture.runAsync(() -> holdOnce(api), task -> new Thread(task).start())
                            .whenComplete((nothing, e) -> {
                                if (e != null) violation(api + ": " + e.getCause());
                            }))
                    .toArray(CompletableFuture[]::new)).join();
        }
    }

    /** Makes random calls until one gets a lock. An interrupt can hit the request, the wait, the work or the release. */
    static void holdOnce(Api api) {
        for (boolean held = false; !held && !stopping; ) {
            Counter counter = counters.get(random(counters.size()));
            Call call = Call.values()[random(Call.values().length)];
            if (random(3) == 0) {
                INTERRUPTS.schedule(Thread.currentThread()::interrupt, random(1 << random(20)), MICROSECONDS);
            }
            String outcome;
            try {
                held = api == Api.HOLD ? useHold(counter, call) : useLock(counter, api, call);
                outcome = held ? "granted" : "refused";
            } catch (InterruptedException e) {
                outcome = "interrupted";
            } catch (LockLostException e) {
                outcome = "lost";
            } catch (LockkeeperException e) { // no member has answered, or a disk is full
                outcome = "failed";
            }
            OUTCOMES.computeIfAbsent(api + " " + call + " " + outcome, key -> new LongAdder()).increment();
            Thread.interrupted();
            pause(random(100));
        }
    }

    static boolean useHold(Counter counter, Call call) throws InterruptedException {
        Lockkeeper locks = random(2) == 0 ? lockkeeper : lockkeeper.withWriteLocks();
        Optional<Hold> granted = switch (call) {
            case TRY -> locks.tryLock(counter.lock);
            case TIMED -> locks.tryLock(counter.lock, Duration.ofMillis(randomWait()));
            case INTERRUPTIBLE, PLAIN -> Optional.of(locks.lock(counter.lock));
        };
        granted.ifPresent(hold -> {
            try (hold) {
                work(counter, hold, true);
            }
        });
        return granted.isPresent();
    }

    static boolean useLock(Counter counter, Api api, Call call) throws InterruptedException {
        HoldReadWriteLock both = lockkeeper.readWriteLock(counter.lock);
        HoldLock lock = api == Api.LOCK ? lockkeeper.reentrantLock(counter.lock) : api == Api.WRITER ? both.writeLock() : both.readLock();
        if (!acquire(lock, call)) {
            return false;
        }
        HoldLock last = lock;
        try {
            // Sometimes the thread locks again and ends the first call. A writer so continues as a reader.
            HoldLock inner = api == Api.WRITER ? both.readLock() : lock;
            if (random(3) == 0 && acquire(inner, call)) {
                last = inner;
                lock.unlock();
            }
            work(counter, last.currentHold(), last == lock && api != Api.READER);
        } finally {
            last.unlock();
        }
        return true;
    }

    static boolean acquire(HoldLock lock, Call call) throws InterruptedException {
        switch (call) {
            case TRY: return lock.tryLock();
            case TIMED: return lock.tryLock(randomWait(), MILLISECONDS);
            case INTERRUPTIBLE: lock.lockInterruptibly(); return true;
            default: lock.lock(); return true;
        }
    }

    /** Counts or reads several times. Some holds are long, so that threads have locks when faults begin. */
    static void work(Counter counter, Hold hold, boolean writes) {
        int counted = 0;
        try (var file = new RandomAccessFile(counter.file, "rw")) {
            long number = file.length() / SIZE;
            for (int steps = random(40) == 0 ? 200 : 1 + random(4); steps > 0; steps--) {
                pause(1 + random(20));
                long found = file.length() / SIZE;
                String last = entry(file, found);
                hold.check(); // after the reads: the hold was valid during them
                if (found != number || found > 0 && Long.parseLong(last.split(" ")[1]) > hold.token()) {
                    violation(hold + " is valid and expects " + number + " counts; the last count is " + last);
                    return;
                }
                if (writes) {
                    byte[] next = String.format(COUNT, number + 1, hold.token(), System.currentTimeMillis() * 1_000_000, client).getBytes(UTF_8);
                    file.seek(number * SIZE);
                    hold.check();
                    file.write(next);
                    number++;
                    counted++;
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            System.out.println("says counted " + counter.index + " " + counted);
        }
    }

    static String entry(RandomAccessFile file, long number) throws IOException {
        if (number == 0) {
            return "";
        }
        byte[] text = new byte[SIZE];
        file.seek((number - 1) * SIZE);
        file.readFully(text);
        return new String(text, UTF_8).trim();
    }

    static void violation(String text) {
        System.out.println("says violation " + text);
    }

    /** Returns milliseconds, about as often below 64 as above. */
    static int randomWait() {
        return 1 + random(1 << random(14));
    }

    /** An interrupt ends the pause, and stays pending. */
    static void pause(int millis) {
        LockSupport.parkNanos(MILLISECONDS.toNanos(millis));
    }

    static int random(int bound) {
        return ThreadLocalRandom.current().nextInt(bound);
    }
}

package io.github.lockkeeper;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;

/** Measures time, and runs the library's timers. */
final class Clock {
    private static final ScheduledThreadPoolExecutor TIMERS =
            new ScheduledThreadPoolExecutor(1, task -> daemon("lockkeeper-timer", task));

    static {
        // The thread ends when it is idle, so the library needs no shutdown.
        TIMERS.setKeepAliveTime(10, SECONDS);
        TIMERS.allowCoreThreadTimeOut(true);
        TIMERS.setRemoveOnCancelPolicy(true);
    }

    /** A point in time by two clocks. The monotonic one stops while the machine is suspended; the other can go back. */
    record Moment(long monotonicNanos, long wallMillis) {
        /** Returns the time since this moment, by the clock that has advanced more. */
        long ageNanos() {
            long wallNanos = MILLISECONDS.toNanos(System.currentTimeMillis() - wallMillis);
            return Math.max(System.nanoTime() - monotonicNanos, wallNanos);
        }
    }

    private Clock() {}

    static Moment now() {
        return new Moment(System.nanoTime(), System.currentTimeMillis());
    }

    /** Runs a task later. It must not block. */
    static Future<?> after(long nanos, Runnable task) {
        return TIMERS.schedule(task, nanos, NANOSECONDS);
    }

    static Thread daemon(String name, Runnable task) {
        var thread = new Thread(task, name);
        thread.setDaemon(true);
        return thread;
    }
}

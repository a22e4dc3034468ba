package io.github.lockkeeper;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;

/** Measures time, and runs the library's timers. */
final class Clock {
    private static final Uptime UPTIME = new Uptime("/proc/uptime"); // older than every Moment
    private static final long MAX_ROUNDING_NANOS = MILLISECONDS.toNanos(5); // not worth reading the uptime
    private static final ScheduledThreadPoolExecutor TIMERS =
            new ScheduledThreadPoolExecutor(1, task -> daemon("lockkeeper-timer", task));

    static {
        // The thread ends when it is idle, so the library needs no shutdown.
        TIMERS.setKeepAliveTime(10, SECONDS);
        TIMERS.allowCoreThreadTimeOut(true);
        TIMERS.setRemoveOnCancelPolicy(true);
    }

    /** A point in time by two clocks. The monotonic one stops while the machine is suspended; the other can be set. */
    record Moment(long monotonicNanos, long wallMillis, Uptime uptime) {
        /** Returns the time since this moment. The time of day counts as far as a suspension can explain its lead. */
        long ageNanos() {
            long wallNanos = MILLISECONDS.toNanos(System.currentTimeMillis() - wallMillis);
            long awakeNanos = System.nanoTime() - monotonicNanos;
            if (wallNanos <= awakeNanos + MAX_ROUNDING_NANOS) {
                return Math.max(awakeNanos, wallNanos);
            }
            return awakeNanos + Math.min(wallNanos - awakeNanos, uptime.maxSuspendedNanos());
        }
    }

    private Clock() {}

    static Moment now() {
        return new Moment(System.nanoTime(), System.currentTimeMillis(), UPTIME);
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

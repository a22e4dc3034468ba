package io.github.lockkeeper;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.FileInputStream;
import java.io.IOException;
import java.util.OptionalLong;

/** Linux's CLOCK_BOOTTIME. It includes suspensions, and cannot be set, so it tells them from steps of the time of day. */
final class Uptime {
    private static final long RESOLUTION_NANOS = MILLISECONDS.toNanos(10); // the file rounds down

    private final String path;
    private final OptionalLong first;
    private final long firstMonotonic;

    Uptime(String path) {
        this.path = path;
        this.first = read(path);
        this.firstMonotonic = System.nanoTime();
    }

    /**
     * Returns the longest time for which the machine can have been suspended since this object was created, or
     * Long.MAX_VALUE if that is unknown. A delay between the readings of the two clocks only makes the result larger.
     */
    long maxSuspendedNanos() {
        long awake = System.nanoTime() - firstMonotonic;
        OptionalLong current = read(path);
        if (first.isEmpty() || current.isEmpty()) {
            return Long.MAX_VALUE;
        }
        long suspended = current.getAsLong() + RESOLUTION_NANOS - first.getAsLong() - awake;
        return suspended < 0 ? Long.MAX_VALUE : suspended; // some sandboxes show an uptime that stands still
    }

    private static OptionalLong read(String path) {
        try (var file = new FileInputStream(path)) { // unlike a channel, it also works in an interrupted thread
            String seconds = new String(file.readAllBytes(), US_ASCII).split(" ", 2)[0];
            return OptionalLong.of((long) (Double.parseDouble(seconds) * 1e9));
        } catch (IOException | NumberFormatException | SecurityException e) {
            return OptionalLong.empty();
        }
    }
}

package io.github.lockkeeper;

import java.util.concurrent.locks.ReadWriteLock;

/**
 * The two sides of a lock. Readers share it, and a reader waits for the writers and mutexes that came before it.
 *
 * <p>A thread that has the write lock can take the read lock too. Both then use one hold, which excludes all others
 * until the thread has unlocked both. A thread that has only the read lock cannot take the write lock.
 */
public final class HoldReadWriteLock implements ReadWriteLock {
    private final HoldLock read;
    private final HoldLock write;

    HoldReadWriteLock(HoldLock read, HoldLock write) {
        this.read = read;
        this.write = write;
    }

    @Override
    public HoldLock readLock() {
        return read;
    }

    @Override
    public HoldLock writeLock() {
        return write;
    }
}

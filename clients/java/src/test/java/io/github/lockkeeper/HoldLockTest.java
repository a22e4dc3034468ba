package io.github.lockkeeper;

import static java.util.concurrent.TimeUnit.HOURS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.lockkeeper.LockLostException.Reason;
import io.github.lockkeeper.Relay.Cut;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.zookeeper.ZooDefs.OpCode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class HoldLockTest extends Fixture {
    @Test
    void aThreadReentersThroughAnyObjectForTheName() throws Exception {
        Lockkeeper client = client();
        HoldLock lock = client.reentrantLock(name);
        lock.lock();
        Hold hold = lock.currentHold();
        client.reentrantLock(name).lockInterruptibly();
        assertTrue(client.withWriteLocks().reentrantLock(name).tryLock());
        assertTrue(client.readWriteLock(name).writeLock().tryLock(-1, HOURS));
        assertSame(hold, client.reentrantLock(name).currentHold());
        assertFalse(client.reentrantLock(name + "/other").isHeldByCurrentThread());
        for (int i = 0; i < 4; i++) {
            assertEquals(Long.toString(hold.token()), member().get("locks/" + name).field("token"));
            assertEquals(1, member().contenders(name));
            lock.unlock();
        }
        assertEquals(0, member().contenders(name));
        assertFalse(lock.isHeldByCurrentThread());
        assertThrows(IllegalMonitorStateException.class, lock::unlock);
        assertThrows(IllegalMonitorStateException.class, lock::currentHold);
        assertThrows(UnsupportedOperationException.class, lock::newCondition);
        assertThrows(IllegalArgumentException.class, () -> client.reentrantLock("/a"));
    }

    @Test
    void anotherThreadCanNeitherEnterNorUnlock() throws Exception {
        HoldLock lock = client().reentrantLock(name);
        lock.lock();
        inBackground(() -> {
            assertFalse(lock.tryLock());
            assertFalse(lock.tryLock(50, MILLISECONDS));
            assertFalse(lock.isHeldByCurrentThread());
            return assertThrows(IllegalMonitorStateException.class, lock::unlock);
        }).get();
        awaitContenders(1);
        lock.unlock();
    }

    @Test
    void aReadInsideAWriteKeepsTheWriteEntryUntilBothEnd() throws Exception {
        HoldReadWriteLock lock = client().readWriteLock(name);
        HoldLock other = client().readWriteLock(name).readLock();
        lock.writeLock().lock();
        assertThrows(IllegalMonitorStateException.class, lock.readLock()::unlock);
        lock.readLock().lock();
        assertSame(lock.writeLock().currentHold(), lock.readLock().currentHold());
        lock.writeLock().lock();
        lock.writeLock().unlock();
        lock.writeLock().unlock();
        assertFalse(lock.writeLock().isHeldByCurrentThread());
        assertFalse(other.tryLock());
        assertThrows(IllegalMonitorStateException.class, lock.writeLock()::lock);
        lock.readLock().unlock();
        assertTrue(other.tryLock());
    }

    @Test
    void aReaderReentersAheadOfAWaitingWriterAndCannotUpgrade() throws Exception {
        Lockkeeper client = client();
        HoldReadWriteLock lock = client.readWriteLock(name);
        lock.readLock().lock();
        assertEquals("read", member().get("locks/" + name).field("mode"));
        Future<Hold> writer = enqueue(client);
        assertFalse(inBackground(() -> lock.readLock().tryLock(50, MILLISECONDS)).get());
        assertTrue(lock.readLock().tryLock());
        assertThrows(IllegalMonitorStateException.class, lock.writeLock()::lock);
        assertThrows(IllegalMonitorStateException.class, lock.writeLock()::tryLock);
        assertThrows(IllegalMonitorStateException.class, lock.writeLock()::unlock);
        lock.readLock().unlock();
        assertFalse(writer.isDone());
        lock.readLock().unlock();
        writer.get().check();
    }

    @Test
    void lockKeepsItsPlaceAndTheFlagAtAnInterrupt() throws Exception {
        Hold hold = client().lock(name);
        var curator = curator();
        HoldLock lock = new Lockkeeper(curator).reentrantLock(name);
        var waiter = new FutureTask<>(() -> {
            lock.lock();
            long token = lock.currentHold().token();
            lock.unlock();
            assertTrue(Thread.interrupted());
            return token;
        });
        Thread thread = Clock.daemon("test", waiter);
        thread.start();
        awaitContenders(2);
        Future<Hold> later = enqueue(client());
        thread.interrupt();
        awaitRoundTrips(curator);
        assertFalse(waiter.isDone());
        hold.close();
        assertTrue(waiter.get() < later.get().token());
    }

    @Test
    void onlyTheInterruptibleCallsThrowAtAnInterrupt() throws Exception {
        HoldLock lock = client().reentrantLock(name);
        Thread.currentThread().interrupt();
        assertTrue(lock.tryLock());
        assertThrows(InterruptedException.class, lock::lockInterruptibly);
        Thread.currentThread().interrupt();
        assertThrows(InterruptedException.class, () -> lock.tryLock(0, HOURS));
        assertFalse(Thread.interrupted());

        var waiter = new FutureTask<>(() -> lock.tryLock(1, HOURS));
        Thread thread = Clock.daemon("test", waiter);
        thread.start();
        awaitContenders(2);
        thread.interrupt();
        assertInstanceOf(InterruptedException.class, assertThrows(ExecutionException.class, waiter::get).getCause());
        lock.unlock();
        awaitContenders(0);
    }

    @ParameterizedTest
    @EnumSource(names = {"REQUESTS", "ANSWERS"})
    void anInterruptedCreateWithoutAnAnswerMakesOneEntry(Cut cut) throws Exception {
        Hold hold = client().lock(name);
        Relay relay = relay();
        var curator = curator(relay.address(), LONG);
        HoldLock lock = new Lockkeeper(curator).readWriteLock(name).readLock();
        relay.cutAt(OpCode.multi, cut);
        var waiter = new FutureTask<>(() -> {
            lock.lock();
            return Thread.interrupted();
        });
        Thread thread = Clock.daemon("test", waiter);
        thread.start();
        await(relay::isCut);
        awaitContenders(cut == Cut.ANSWERS ? 2 : 1);
        thread.interrupt();
        relay.heal();
        awaitContenders(2);
        awaitRoundTrips(curator);
        assertFalse(waiter.isDone());
        hold.close();
        assertTrue(waiter.get());
        assertEquals(3, curator.getChildren().forPath("/" + name).size()); // with the two aliases
    }

    @Test
    void aLostHoldCannotBeReenteredAndEachUnlockReportsIt() throws Exception {
        HoldReadWriteLock sides = client().readWriteLock(name);
        HoldLock lock = sides.writeLock();
        lock.lock();
        lock.lock();
        member().post("locks/" + name + "/release?force=true").ok();
        lossOf(lock.currentHold()).get();
        assertThrows(LockLostException.class, lock::lock);
        assertThrows(LockLostException.class, lock::tryLock);
        assertThrows(LockLostException.class, sides.readLock()::lock);
        for (int i = 0; i < 2; i++) {
            assertTrue(lock.isHeldByCurrentThread());
            assertEquals(Reason.DELETED, assertThrows(LockLostException.class, lock::unlock).reason());
        }
        assertThrows(IllegalMonitorStateException.class, lock::unlock);
        assertTrue(lock.tryLock());
        lock.unlock();
    }

    @Test
    void theUnlockOfALostHoldLeavesTheNextThreadsHold() throws Exception {
        HoldLock shared = client().reentrantLock(name);
        shared.lock();
        member().post("locks/" + name + "/release?force=true").ok();
        Hold next = inBackground(() -> {
            shared.lock();
            return shared.currentHold();
        }).get();
        assertThrows(LockLostException.class, shared::unlock);
        assertThrows(IllegalMonitorStateException.class, shared::unlock);
        assertFalse(shared.tryLock());
        next.check();
    }

    @Test
    void aLostHoldLeavesOnlyAtUnlock() throws Exception {
        int timeout = 3 * SHORT / 2;
        var curator = curator(member().zooKeeper(), timeout);
        HoldLock lock = new Lockkeeper(curator).reentrantLock(name);
        lock.lock();
        Future<Hold> waiter = enqueue(client());
        // While ZooKeeper's event thread is blocked, the hold gets no answers, but pings keep the session alive.
        var unblock = new CountDownLatch(1);
        closeLater((AutoCloseable) unblock::countDown);
        curator.checkExists().inBackground((client, event) -> unblock.await()).forPath("/");
        lossOf(lock.currentHold()).get();
        unblock.countDown();
        Thread.sleep(timeout / 2); // a plain hold leaves after a third
        assertFalse(waiter.isDone());
        assertEquals(Reason.UNCONFIRMED, assertThrows(LockLostException.class, lock::unlock).reason());
        waiter.get().check();
    }

    @Test
    void nothingRefersToAThreadOrANameAfterItsLastCall() throws Exception {
        Lockkeeper client = client();
        client().lock(name + "/taken");
        List<WeakReference<Object>> references = useOnce(client);
        await(() -> {
            Thread.sleep(500); // each collection pauses all tests
            System.gc(); // NOPMD: the test is about the collector
            return references.stream().allMatch(reference -> reference.refersTo(null));
        });
        assertTrue(client.reentrantLock(name).tryLock()); // and the client was reachable
    }

    private List<WeakReference<Object>> useOnce(Lockkeeper client) throws Exception {
        String free = name + "/free";
        var work = new FutureTask<>(() -> {
            client.reentrantLock(free).lock();
            client.reentrantLock(free).unlock();
            return client.reentrantLock(name + "/taken").tryLock();
        });
        Thread thread = Clock.daemon("test", work);
        thread.start();
        assertFalse(work.get());
        return List.of(new WeakReference<>(thread), new WeakReference<>(free));
    }

    @Test
    void readersAndWritersExcludeEachOtherUnderInterruptsAndShortWaits() throws Exception {
        int writer = 1 << 16; // what a writer adds to inside; a reader adds 1
        var inside = new AtomicInteger();
        List<Lockkeeper> clients = List.of(client(), client());
        List<Thread> threads = new ArrayList<>();
        List<Future<?>> results = new ArrayList<>();
        for (int i = 0; i < 8; i++) {
            HoldReadWriteLock sides = clients.get(i % 2).readWriteLock(name);
            int first = i;
            var work = new FutureTask<>(() -> {
                for (int round = first; round < first + 24; round++) {
                    int weight = round % 2 == 0 ? writer : 1;
                    HoldLock lock = weight == writer ? sides.writeLock() : sides.readLock();
                    if (round % 3 == 0 || !tryBriefly(lock)) {
                        lock.lock();
                    }
                    assertTrue(inside.getAndAdd(weight) < (weight == writer ? 1 : writer));
                    member().contenders(name);
                    inside.addAndGet(-weight);
                    lock.unlock();
                }
                return null;
            });
            results.add(work);
            threads.add(Clock.daemon("test", work));
        }
        threads.forEach(Thread::start);
        for (int i = 0; i < 2_000 && !results.stream().allMatch(Future::isDone); i++) {
            threads.get(i % threads.size()).interrupt();
            Thread.sleep(5);
        }
        for (Future<?> result : results) {
            result.get();
        }
        awaitContenders(0);
    }

    private static boolean tryBriefly(HoldLock lock) {
        try {
            return lock.tryLock(20, MILLISECONDS);
        } catch (InterruptedException e) {
            return false;
        }
    }
}

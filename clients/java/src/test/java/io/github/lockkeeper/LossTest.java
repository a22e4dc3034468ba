package io.github.lockkeeper;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.lockkeeper.LockLostException.Reason;
import io.github.lockkeeper.Relay.Cut;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class LossTest extends Fixture {
    @Test
    void aForcedReleaseIsReportedWithItsEvent() throws Exception {
        var curator = curator();
        Hold hold = new Lockkeeper(curator).lock(name);
        hold.onLoss(loss -> new Semaphore(0).acquireUninterruptibly()); // must not block the next
        Future<LockLostException> loss = lossOf(hold);
        member().post("locks/" + name + "/release?force=true").ok();
        awaitEvents(curator);
        assertEquals(Reason.DELETED, assertThrows(LockLostException.class, hold::check).reason());
        assertEquals(Reason.DELETED, loss.get().reason());
        assertEquals(Reason.DELETED, lossOf(hold).get().reason());
        assertEquals(List.of(), curator.getChildren().forPath("/" + name));

        Hold next = client().lock(name);
        hold.close();
        awaitEvents(curator);
        assertEquals(Long.toString(next.token()), member().get("locks/" + name).field("token"));
    }

    @Test
    void aDeleteAfterAWriteIsReportedWithItsEvent() throws Exception {
        var curator = curator();
        Hold hold = new Lockkeeper(curator).lock(name);
        var operator = curator();
        operator.setData().forPath(hold.contender.path(), new byte[1]);
        awaitEvents(curator);
        awaitEvents(curator);
        hold.check();
        operator.delete().forPath(hold.contender.path());
        awaitEvents(curator);
        assertFalse(hold.isHeld());
    }

    @Test
    void aLossInterruptsTheThread() throws Exception {
        Hold hold = client().lock(name);
        hold.interruptOnLoss();
        inBackground(() -> member().post("locks/" + name + "/release?force=true").ok());
        assertThrows(InterruptedException.class, new CountDownLatch(1)::await);
        hold.close();
        hold.interruptOnLoss();
        assertFalse(Thread.interrupted());
    }

    @RepeatedTest(10) // the member may or may not report the deletion first
    void closingCuratorEndsItsHolds() throws Exception {
        var curator = curator();
        Hold hold = new Lockkeeper(curator).lock(name);
        Future<LockLostException> loss = lossOf(hold);
        curator.close();
        assertEquals(Reason.SESSION_ENDED, loss.get().reason());
        hold.close();
    }

    @Test
    void anOperatorClosesTheSession() throws Exception {
        Hold hold = client().lock(name);
        Future<LockLostException> loss = lossOf(hold);
        String session = member().get("locks/" + name).field("session");
        assertEquals(0, closeLater(Child.lockkeeper("sessions", "close", session, "--force", "--timeout=1m",
                "--endpoints", member().http())).finish());
        assertNotEquals(Reason.UNCONFIRMED, loss.get().reason());
    }

    @ParameterizedTest
    @EnumSource(names = {"REQUESTS", "ANSWERS", "BOTH"})
    void aHoldThatIsCutOffIsLostBeforeTheNextGrant(Cut cut) throws Exception {
        Relay relay = relay();
        var client = new Lockkeeper(curator(relay.address(), SHORT));
        Hold hold = client.lock(name);
        Future<LockLostException> loss = lossOf(hold);
        relay.cut(cut);
        Hold next = client().lock(name);
        assertFalse(hold.isHeld());
        assertNotEquals(Reason.DELETED, loss.get().reason());

        relay.heal();
        next.close();
        assertTrue(client.lock(name).token() > next.token());
        assertFalse(hold.isHeld());
    }

    @Test
    void aLostHoldLeavesTheQueueAlthoughItsSessionLives() throws Exception {
        var curator = curator(member().zooKeeper(), 2 * SHORT);
        Hold hold = new Lockkeeper(curator).lock(name);
        Future<LockLostException> loss = lossOf(hold);
        // While ZooKeeper's event thread is blocked, the hold gets no answers, but pings keep the session alive.
        var unblock = new CountDownLatch(1);
        closeLater((AutoCloseable) unblock::countDown);
        curator.checkExists().inBackground((client, event) -> unblock.await()).forPath("/");
        assertEquals(Reason.UNCONFIRMED, loss.get().reason());
        unblock.countDown();
        client().lock(name).check();
        assertEquals(Reason.UNCONFIRMED, assertThrows(LockLostException.class, hold::check).reason());
        awaitEvents(curator);
        assertEquals(hold.stat.getEphemeralOwner(), curator.getZookeeperClient().getZooKeeper().getSessionId());
    }

    @Test
    void aHoldOutlastsItsSessionTimeoutAndAReconnect() throws Exception {
        Relay relay = relay();
        var curator = curator(relay.address(), 3 * SHORT);
        Hold hold = new Lockkeeper(curator).lock(name);
        relay.heal();
        Thread.sleep(3 * SHORT + 1_000);
        hold.check();
        assertTrue(client().tryLock(name).isEmpty());
        member().post("locks/" + name + "/release?force=true").ok();
        awaitEvents(curator);
        assertFalse(hold.isHeld());
    }

    @Test
    void theFenceRejectsAPausedHolderWhichLearnsOfItsLoss() throws Exception {
        Child holder = closeLater(Child.java(HolderProgram.class, member().http(), member().zooKeeper(), name));
        long token = Long.parseLong(holder.awaitLine("token "));
        holder.signal("STOP");
        Hold next = client().lock(name);
        assertTrue(next.token() > token);
        member().post("fences/" + name + "/check?token=" + next.token()).ok();

        holder.send("write");
        holder.signal("CONT");
        assertEquals("false", holder.awaitLine("held "));
        assertEquals("412", holder.awaitLine("write "));
        holder.awaitLine("lost ");
        holder.send("close");
        assertEquals(0, holder.finish());
        assertEquals(Long.toString(next.token()), member().get("locks/" + name).field("token"));
    }

    @Test
    void timeInWhichTheMachineWasSuspendedCounts() {
        var beforeSuspend = new Clock.Moment(System.nanoTime(), System.currentTimeMillis() - 3_600_000);
        assertTrue(beforeSuspend.ageNanos() > 3_500e9);
        var beforeClockWasSetBack = new Clock.Moment(System.nanoTime() - 1_000, Long.MAX_VALUE);
        assertTrue(beforeClockWasSetBack.ageNanos() >= 1_000);
    }
}

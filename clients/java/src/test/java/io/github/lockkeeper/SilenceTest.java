package io.github.lockkeeper;

import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.lockkeeper.Relay.Cut;
import java.io.File;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import javax.security.auth.login.AppConfigurationEntry;
import javax.security.auth.login.Configuration;
import org.apache.curator.framework.CuratorFramework;
import org.apache.zookeeper.ClientCnxnSocketNetty;
import org.apache.zookeeper.ZooDefs.OpCode;
import org.apache.zookeeper.client.ZKClientConfig;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** When a session leaves its member, and when it stays. Each relay stands for one member. */
class SilenceTest extends Fixture {
    /** A session timeout, and a time after which a silent member would have been left, in milliseconds. */
    private static final int TIMEOUT = 18_000;
    private static final int PAST_THE_LIMIT = TIMEOUT / 2;

    @Test
    void holdsAndAWaiterOfOneSessionLeaveASilentMemberOnce() throws Exception {
        List<Relay> relays = List.of(relay(), relay());
        var curator = curator(addresses(relays), LONG);
        var client = new Lockkeeper(curator);
        Hold first = client.lock(name);
        Hold second = new Lockkeeper(curator.usingNamespace("other")).lock(name);
        Future<Hold> waiter = enqueue(client);
        long newerThanWaiter = client().lock(name + "/other").token();

        failOver(curator, relays);
        first.check();
        second.check();
        first.close();
        assertTrue(waiter.get().token() < newerThanWaiter, "the waiter has lost its place");
        assertEquals(List.of(1, 1), relays.stream().map(Relay::connections).toList());
    }

    /** Maven copies the older clients. They come before the library's own, 3.9, on the class path. */
    @ParameterizedTest
    @ValueSource(strings = {"3.6", "3.8", "3.9"})
    void aHoldLeavesASilentMemberWithEachZooKeeperClient(String version) throws Exception {
        String libraries = "target/check/zookeeper-" + version + "/*" + File.pathSeparator
                + System.getProperty("java.class.path");
        Child program = closeLater(Child.java(libraries, SilenceProgram.class, member().zooKeeper(), name));
        program.awaitLine("client " + version + ".");
        assertEquals("true", program.awaitLine("held with NIO: "));
        assertEquals("true", program.awaitLine("held with Netty: "));
    }

    @Test
    void aHoldLeavesEarlierAfterLateAnswers() throws Exception {
        List<Relay> relays = List.of(relay(), relay());
        var curator = curator(addresses(relays), LONG);
        Hold hold = new Lockkeeper(curator).lock(name);
        int millisPerAnswer = 100;
        relays.forEach(relay -> relay.delayAnswers(millisPerAnswer));
        int answers = LONG / 3 / millisPerAnswer + 5; // with the usual silence, they would take all of the hold's time
        var answered = new CountDownLatch(answers);
        var zooKeeper = curator.getZookeeperClient().getZooKeeper();
        for (int i = 0; i < 2 * answers; i++) { // the hold's confirmations wait behind them
            zooKeeper.exists("/", false, (code, p, c, s) -> answered.countDown(), null);
        }
        answered.await();

        failOver(curator, relays);
        hold.check();
    }

    @Test
    void aHoldLeavesASilentMemberWithTls(@TempDir Path directory) throws Exception {
        Path tls = directory.resolve("tls");
        assertEquals(0, closeLater(Child.lockkeeper("cert", "create", tls.toString(), "--member", "a=127.0.0.1"))
                .finish());
        Member member = Member.awaitReady(closeLater(Child.lockkeeper("serve", "--data-dir", directory + "/data",
                "--name", "a", "--tls-dir", tls + "/a", "--anonymous", "user", "--http-listen", freeAddress(),
                "--zookeeper-listen", freeAddress(), "--peer-listen", freeAddress(),
                "--client-listen", freeAddress())));
        var config = new ZKClientConfig();
        config.setProperty(ZKClientConfig.SECURE_CLIENT, "true");
        config.setProperty(ZKClientConfig.ZOOKEEPER_CLIENT_CNXN_SOCKET, ClientCnxnSocketNetty.class.getName());
        config.setProperty("zookeeper.ssl.trustStore.location", tls + "/http-ca.crt");
        config.setProperty("zookeeper.ssl.trustStore.type", "PEM");
        List<Relay> relays = List.of(
                closeLater(new Relay(member.zooKeeper(), false)), closeLater(new Relay(member.zooKeeper(), false)));
        var curator = closeLater(connect(builder(addresses(relays), LONG).zkClientConfig(config)));
        Hold hold = new Lockkeeper(curator).lock(name);

        failOver(curator, relays);
        hold.check();
    }

    @Test
    void onlyAProgramWithASaslLoginKeepsTheReverseLookup() throws Exception {
        Configuration.setConfiguration(new Configuration() {
            @Override
            public AppConfigurationEntry[] getAppConfigurationEntry(String section) {
                if ("Unknown".equals(section)) {
                    throw new IllegalArgumentException(section); // ZooKeeper's client accepts this
                }
                return "Kerberos".equals(section) ? new AppConfigurationEntry[0] : null;
            }
        });
        closeLater(() -> Configuration.setConfiguration(null));
        for (String section : List.of("Kerberos", "Client", "Unknown")) {
            var config = new ZKClientConfig();
            config.setProperty(ZKClientConfig.LOGIN_CONTEXT_NAME_KEY, section);
            config.setProperty(ZKClientConfig.ENABLE_CLIENT_SASL_KEY, "false"); // members have no SASL
            var curator = closeLater(connect(builder(relay().address(), LONG).zkClientConfig(config)));
            new Lockkeeper(curator).lock(name).close();
            assertEquals("Kerberos".equals(section),
                    config.getBoolean(ZKClientConfig.ZK_SASL_CLIENT_CANONICALIZE_HOSTNAME, true), section);
        }
    }

    @Test
    void aBacklogOfRequestsIsNoSilence() throws Exception {
        Relay relay = relay();
        var curator = curator(relay.address(), TIMEOUT);
        new Lockkeeper(curator).lock(name);
        int millisPerAnswer = 100;
        relay.delayAnswers(millisPerAnswer);
        for (int i = 0; i < PAST_THE_LIMIT / millisPerAnswer; i++) {
            curator.checkExists().inBackground().forPath("/");
        }
        awaitEvents(curator);
        assertEquals(1, relay.connections());
    }

    @Test
    void lateAnswersAreNoSilence() throws Exception {
        Relay relay = relay();
        Hold hold = new Lockkeeper(curator(relay.address(), TIMEOUT)).lock(name);
        relay.addLatency(TIMEOUT / 5);
        Thread.sleep(TIMEOUT * 3 / 4); // longer than one confirmation lasts
        hold.check();
        assertEquals(1, relay.connections());
    }

    @Test
    void aBlockedEventThreadIsNoSilence() throws Exception {
        Relay relay = relay();
        var curator = curator(relay.address(), TIMEOUT);
        new Lockkeeper(curator).lock(name);
        curator.checkExists().inBackground((client, event) -> Thread.sleep(PAST_THE_LIMIT)).forPath("/");
        awaitEvents(curator);
        assertEquals(1, relay.connections());
    }

    @Test
    void aSessionWithoutAHoldKeepsItsConnection() throws Exception {
        Relay relay = relay();
        var curator = curator(relay.address(), TIMEOUT);
        var client = new Lockkeeper(curator);
        client.lock(name).close();
        Hold lost = client.lock(name);
        member().post("locks/" + name + "/release?force=true").ok();
        lossOf(lost).get();
        client().lock(name);
        enqueue(client);
        assertTrue(millisUntilItLeaves(curator, relay) > PAST_THE_LIMIT);
    }

    @Test
    void aHoldWithTimeLeftWaitsForAThirdOfTheTimeout() throws Exception {
        Relay relay = relay();
        var curator = curator(relay.address(), LONG);
        new Lockkeeper(curator).lock(name);
        assertTrue(millisUntilItLeaves(curator, relay) >= LONG / 3);
    }

    @Test
    void aShortSessionWaitsForThreeSeconds() throws Exception {
        Relay relay = relay();
        var curator = curator(relay.address(), SHORT);
        new Lockkeeper(curator).lock(name);
        assertTrue(millisUntilItLeaves(curator, relay) >= 3_000);
    }

    @Test
    void aWaiterAsksItsMemberForAQuorum() throws Exception {
        Relay relay = relay();
        client().lock(name);
        relay.cutAt(OpCode.sync, Cut.BOTH);
        Future<Hold> waiter = enqueue(new Lockkeeper(curator(relay.address(), TIMEOUT)));
        await(relay::isCut);
        assertFalse(waiter.isDone());
    }

    static String addresses(List<Relay> relays) {
        return String.join(",", relays.stream().map(Relay::address).toList());
    }

    /** Silences the client's member, and returns when the other one has answered. */
    static void failOver(CuratorFramework curator, List<Relay> relays) throws Exception {
        int used = relays.get(0).connections() > 0 ? 0 : 1;
        relays.get(used).cut(Cut.BOTH);
        await(() -> relays.get(1 - used).connections() > 0);
        awaitEvents(curator);
    }

    /** Silences the member, and returns the time from the last answered request to the end of the connection. */
    private static long millisUntilItLeaves(CuratorFramework curator, Relay relay) throws Exception {
        var left = new CountDownLatch(1);
        long start = System.nanoTime();
        curator.checkExists().forPath("/");
        relay.cut(Cut.BOTH);
        curator.getZookeeperClient().getZooKeeper().sync("/", (code, p, c) -> left.countDown(), null);
        left.await();
        long millis = NANOSECONDS.toMillis(System.nanoTime() - start);
        relay.heal();
        return millis;
    }
}

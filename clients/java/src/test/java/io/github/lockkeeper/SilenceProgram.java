package io.github.lockkeeper;

import java.util.List;
import org.apache.curator.utils.ZookeeperFactory;
import org.apache.zookeeper.Version;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ZKClientConfig;

/** Reports whether a hold survives a silent member, for both kinds of ZooKeeper's sockets. TLS needs Netty. */
final class SilenceProgram {
    private SilenceProgram() {}

    public static void main(String[] arguments) throws Exception {
        System.out.println("client " + Version.getFullVersion());
        var netty = Fixture.inBackground(() -> survives(arguments[0], arguments[1], "Netty"));
        System.out.println("held with NIO: " + survives(arguments[0], arguments[1], "NIO"));
        System.out.println("held with Netty: " + netty.get());
    }

    private static boolean survives(String member, String name, String socket) throws Exception {
        var config = new ZKClientConfig();
        config.setProperty(
                ZKClientConfig.ZOOKEEPER_CLIENT_CNXN_SOCKET, "org.apache.zookeeper.ClientCnxnSocket" + socket);
        // The builder of Curator 5.1 takes no ZKClientConfig.
        ZookeeperFactory factory = (list, timeout, watcher, readOnly) -> new ZooKeeper(list, timeout, watcher, config);
        List<Relay> relays = List.of(new Relay(member, true), new Relay(member, true));
        var builder = Fixture.builder(SilenceTest.addresses(relays), Fixture.LONG).zookeeperFactory(factory);
        try (var curator = Fixture.connect(builder); Hold hold = new Lockkeeper(curator).lock(name + "/" + socket)) {
            SilenceTest.failOver(curator, relays);
            return hold.isHeld();
        }
    }
}

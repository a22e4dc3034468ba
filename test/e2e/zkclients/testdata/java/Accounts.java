import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.*;
import org.apache.zookeeper.client.ZKClientConfig;
import org.apache.zookeeper.data.*;

/**
 * Uses accounts over TLS, which system properties configure. The arguments are the server, the login of an account, and
 * the name of the client's certificate. See accounts.py, which does the same.
 */
public class Accounts {
    static CuratorFramework start(String server, ZKClientConfig config, String login) throws Exception {
        CuratorFrameworkFactory.Builder b = CuratorFrameworkFactory.builder().connectString(server).retryPolicy(new RetryNTimes(3, 1000)).zkClientConfig(config);
        if (login != null) {
            b.authorization("digest", login.getBytes(StandardCharsets.UTF_8));
        }
        CuratorFramework c = b.build();
        c.start();
        return c;
    }

    static void use(CuratorFramework c) throws Exception {
        InterProcessMutex lock = new InterProcessMutex(c, "/billing/java");
        if (!lock.acquire(60, TimeUnit.SECONDS)) {
            throw new Exception("no lock");
        }
        lock.release();
        expectRefused(() -> new InterProcessMutex(c, "/other/java").acquire(60, TimeUnit.SECONDS));
    }

    interface Step { void run() throws Exception; }

    static void expectRefused(Step s) throws Exception {
        try {
            s.run();
        } catch (KeeperException.NoAuthException e) {
            return;
        }
        throw new Exception("not refused");
    }

    public static void main(String... args) throws Exception {
        ZKClientConfig withoutCertificate = new ZKClientConfig();
        withoutCertificate.setProperty("zookeeper.ssl.keyStore.location", "");
        try (CuratorFramework a = start(args[0], new ZKClientConfig(), null); CuratorFramework b = start(args[0], withoutCertificate, args[1])) {
            use(a);
            use(b);
            a.create().withACL(List.of(new ACL(ZooDefs.Perms.ALL, new Id("x509", args[2])))).forPath("/billing/java-own");
            a.getData().forPath("/billing/java-own");
            expectRefused(() -> b.getData().forPath("/billing/java-own"));
        }
        System.out.println("done");
        System.exit(0);
    }
}

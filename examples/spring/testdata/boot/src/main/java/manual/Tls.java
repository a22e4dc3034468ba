package manual;

import io.github.lockkeeper.*;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.client.ZKClientConfig;

/** Takes a lock, and prints the outcome. Its arguments are a member, its certificates' directory, a secret and a set-up. */
public class Tls {
    public static void main(String[] args) throws InterruptedException {
        var builder = CuratorFrameworkFactory.builder().connectString(args[0])
                .sessionTimeoutMs(40_000).retryPolicy(new RetryNTimes(3, 1000));
        String certificates = args[1];
        String secret = args[2];
        switch (args[3]) {
            case "manual" -> {
                {{code "TLS and accounts" "java" | replace `"http-ca` `certificates + "/http-ca`}}
            }
            case "system properties" -> {
                {{code "TLS and accounts" "java" | replace `"http-ca` `certificates + "/http-ca`
                        | replace "tls.setProperty" "System.setProperty" | replace ".zkClientConfig(tls)" ""}}
            }
            case "only the secret" -> builder.authorization("digest", ("billing:" + secret).getBytes());
            default -> {}
        }
        try (var curator = builder.build()) {
            curator.start();
            try (Hold hold = new Lockkeeper(curator).lock("orders/42")) {
                System.out.println("outcome: locked with token " + hold.token());
            } catch (LockkeeperException e) {
                System.out.println("outcome: " + e.getMessage());
            }
        }
    }
}

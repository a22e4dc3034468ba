package example;

import io.github.lockkeeper.Lockkeeper;
import io.github.lockkeeper.LockkeeperLockProvider;
import java.time.Duration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryNTimes;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.EnableScheduling;

/** One replica of a service whose scheduled jobs take their locks in Lockkeeper. */
@SpringBootApplication
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "1h") // a longer run keeps its lock, and causes a warning
public class Application {
    /** Runs the replica until it gets a signal. */
    public static void main(String[] args) {
        SpringApplication.run(Application.class, args);
    }

    @Bean(initMethod = "start", destroyMethod = "close")
    CuratorFramework curator(
            @Value("${lockkeeper.members}") String members,
            @Value("${lockkeeper.session-timeout}") Duration sessionTimeout) {
        return CuratorFrameworkFactory.builder()
                .connectString(members)
                .sessionTimeoutMs((int) sessionTimeout.toMillis())
                .retryPolicy(new RetryNTimes(3, 1000))
                .build();
    }

    @Bean
    LockProvider lockProvider(CuratorFramework curator) {
        return new LockkeeperLockProvider(new Lockkeeper(curator));
    }
}

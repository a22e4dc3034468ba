package manual;

import io.github.lockkeeper.*;
import java.time.Duration;
import java.util.Scanner;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.spring.annotation.*;
import org.apache.curator.framework.*;
import org.apache.curator.retry.RetryNTimes;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.annotation.*;
import org.springframework.integration.leader.DefaultCandidate;
import org.springframework.integration.leader.event.*;
import org.springframework.integration.zookeeper.leader.LeaderInitiator;
import org.springframework.integration.zookeeper.lock.ZookeeperLockRegistry;
import org.springframework.scheduling.annotation.*;
import org.springframework.stereotype.Component;

import static manual.Manual.writeReport;

/**
 * Runs the manual's code for Java at the member in its first argument. After each step it waits for Enter, so that the
 * test can look at the member. With a JDBC URL as the second argument, it runs {@link Transactions} instead.
 */
public class Manual {
    static final Scanner INPUT = new Scanner(System.in);

    public static void main(String[] args) throws Exception {
        CuratorFramework curator = CuratorFrameworkFactory.builder().connectString(args[0])
                .sessionTimeoutMs(40_000) // the session must outlast a stall of the machine
                .retryPolicy(new RetryNTimes(3, 1000)).build();
        curator.start();
        if (args.length > 1) {
            Transactions.run(curator, args[1]);
            return;
        }
        var lockkeeper = new Lockkeeper(curator);

        try {
            {{code "Losing a hold" "java"}}
        } catch (InterruptedException e) {
            step("the export was interrupted");
        }
        {{code "Lock and ReadWriteLock" "java"}}

        var spring = new AnnotationConfigApplicationContext();
        spring.registerBean(CuratorFramework.class, () -> curator);
        spring.registerBean(LockProvider.class, () -> new LockkeeperLockProvider(lockkeeper));
        spring.register(Scheduling.class, Reports.class, Coordination.class);
        spring.addApplicationListener(event -> {
            if (event instanceof AbstractLeaderEvent) {
                System.out.println("event " + event.getClass().getSimpleName());
            }
        });
        spring.refresh();

        spring.getBean(Reports.class).nightly();
        spring.getBean(Reports.class).nightly();
        step("called the job twice");

        new LeaderInitiator(curator, new DefaultCandidate("hidden", "scheduler")).start();
        new ZookeeperLockRegistry(curator).obtain("orders/42").lock();
        step("locked with the default root");

        Lock lock = spring.getBean(ZookeeperLockRegistry.class).obtain("orders/42");
        lock.lock();
        step("locked with the root /, and a hold is " + (lockkeeper.tryLock("orders/42").isEmpty() ? "refused" : "granted"));

        // The member has sent all events about the forced releases before it answers this request.
        curator.checkExists().forPath("/");
        step("locked: " + lock.tryLock(1, TimeUnit.MINUTES)
                + ", leader: " + spring.getBean(LeaderInitiator.class).getContext().isLeader());
    }

    static void step(String text) {
        System.out.println(text);
        INPUT.nextLine();
    }

    static void reserve(long token) {
        step("reserving with token " + token);
    }

    static void export(long token) throws InterruptedException {
        System.out.println("exporting with token " + token);
        Thread.sleep(Long.MAX_VALUE);
    }

    static void writeReport(long token) {
        step("reporting with token " + token);
    }
}

{{code "ShedLock" "java"}}

{{code "Spring Integration" "java"}}

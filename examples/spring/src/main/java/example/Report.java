package example;

import io.github.lockkeeper.Hold;
import io.github.lockkeeper.LockkeeperLockProvider;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/** A job that each replica schedules, and only one runs. */
@Component
public class Report {
    private static final Logger LOG = LoggerFactory.getLogger(Report.class);

    /** The longest time that a step can take: at most a third of the session timeout. */
    private static final Duration STEP = Duration.ofSeconds(5);

    private final Path orders;

    Report(@Value("${report.orders}") String orders) {
        this.orders = Path.of(orders);
    }

    /** Counts the orders, and reports their number unless the lock was lost meanwhile. */
    @Scheduled(cron = "${report.cron}")
    @SchedulerLock(name = "report", lockAtLeastFor = "${report.gap}")
    public void write() throws IOException, InterruptedException {
        Hold hold = LockkeeperLockProvider.currentHold(); // NOPMD: ShedLock closes it
        long token = hold.token();
        LOG.info("starting the report with token {}", token);
        int count = Files.readAllLines(orders).size();
        hold.confirm(STEP); // reading changes nothing, so only the report is a step
        LOG.info("reported {} orders with token {}", count, token);
    }
}

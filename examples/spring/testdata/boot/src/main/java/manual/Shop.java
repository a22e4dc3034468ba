package manual;

import org.apache.curator.framework.*;
import org.apache.curator.retry.RetryNTimes;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.*;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.*;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.*;

/** Runs {@link Shipping} in Spring Boot, at the member in its first argument. A profile selects the kind of thread. */
@EnableAutoConfiguration
@EnableScheduling
@EnableAsync
public class Shop {
    public static void main(String[] args) {
        SpringApplication.run(Shop.class, args);
    }

    /** Spring creates the scheduler first, as it does if an earlier bean uses it, and so closes it after Curator. */
    @Bean
    CuratorFramework curator(ApplicationArguments args, TaskScheduler scheduler) {
        var curator = CuratorFrameworkFactory.builder().connectString(args.getSourceArgs()[0])
                .sessionTimeoutMs(3_600_000) // an expiry cannot pass for a release
                .retryPolicy(new RetryNTimes(3, 1000)).build();
        curator.start();
        return curator;
    }

    @Bean
    Work work(CuratorFramework curator, @Value("${stop:true}") boolean stops) {
        return new Work(curator, stops);
    }

    @Bean
    @Profile("async")
    ApplicationRunner async(Work work) {
        return args -> work.async();
    }

    @Bean
    @Profile("runner")
    ApplicationRunner runner(Work work) {
        return args -> work.work();
    }

    @Bean
    @Profile("scheduled")
    Schedule schedule(Work work) {
        return new Schedule(work);
    }

    record Schedule(Work work) {
        @Scheduled(fixedRate = 3_600_000)
        void run() {
            work.work();
        }
    }

    static class Work extends Shipping {
        final boolean stops;

        Work(CuratorFramework curator, boolean stops) {
            super(curator);
            this.stops = stops;
        }

        @Async
        void async() {
            work();
        }

        @Override
        void stop() { // has the manual's annotation by inheritance
            if (stops) {
                super.stop();
            }
        }
    }
}

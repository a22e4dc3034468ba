package manual;

import io.github.lockkeeper.*;
import java.time.Duration;
import java.util.concurrent.*;
import org.apache.curator.framework.CuratorFramework;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.annotation.*;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.*;
import org.springframework.transaction.*;
import org.springframework.transaction.annotation.*;
import org.springframework.transaction.support.*;

/** Sells two of ten items at once, with the manual's code and with the mistake that it warns of. */
@Configuration
@EnableTransactionManagement
class Transactions {
    static void run(CuratorFramework curator, String url) throws Exception {
        var database = new DriverManagerDataSource(url);
        var transactions = new DataSourceTransactionManager(database);
        var sql = new JdbcTemplate(database);
        sql.execute("CREATE TABLE stock AS SELECT generate_series(1, 3) AS item, 10 AS remaining");

        var spring = new AnnotationConfigApplicationContext();
        spring.registerBean(CuratorFramework.class, () -> curator);
        spring.registerBean(Lockkeeper.class, () -> new Lockkeeper(curator));
        spring.registerBean(PlatformTransactionManager.class, () -> transactions);
        spring.registerBean(JdbcTemplate.class, () -> sql);
        spring.register(Transactions.class, Stock.class, LockOutside.class, LockInside.class);
        spring.refresh();
        Stock stock = spring.getBean(Stock.class);
        LockOutside outside = spring.getBean(LockOutside.class);

        System.out.println("lock outside: " + sellTwice(stock, outside::sell, 1));
        System.out.println("lock inside: " + sellTwice(stock, spring.getBean(LockInside.class)::sell, 2));

        TransactionStatus callers = transactions.getTransaction(TransactionDefinition.withDefaults());
        try {
            outside.sell(3);
            System.out.println("in a transaction: sold");
        } catch (IllegalTransactionStateException e) {
            System.out.println("in a transaction: rejected");
        }
        transactions.rollback(callers);
    }

    interface Shop {
        void sell(int item) throws InterruptedException;
    }

    /** Starts the second sale just before the first one commits, and returns the remaining stock. */
    static int sellTwice(Stock stock, Shop shop, int item) throws Exception {
        var second = new FutureTask<Void>(() -> {
            shop.sell(item);
            return null;
        });
        stock.beforeNextCommit(second);
        shop.sell(item);
        second.get();
        return stock.remaining(item);
    }

    static class LockOutside {
        @Autowired Lockkeeper lockkeeper;
        @Autowired Stock stock;

        {{code "Transactions" "java"}}
    }

    static class LockInside {
        @Autowired Lockkeeper lockkeeper;
        @Autowired Stock stock;

        {{code "Transactions" "java" | replace "Propagation.NEVER" "Propagation.REQUIRED"}}
    }

    static class Stock {
        @Autowired JdbcTemplate sql;
        @Autowired CuratorFramework curator;
        private final BlockingQueue<Runnable> rivals = new LinkedBlockingQueue<>();
        private final Semaphore reads = new Semaphore(0);

        public void beforeNextCommit(Runnable rival) {
            rivals.add(rival);
        }

        public int remaining(int item) {
            return sql.queryForObject("SELECT remaining FROM stock WHERE item = ?", Integer.class, item);
        }

        @Transactional
        public void takeOne(int item, long token) {
            int remaining = remaining(item);
            reads.release();
            sql.update("UPDATE stock SET remaining = ? WHERE item = ?", remaining - 1, item);
            Runnable rival = rivals.poll();
            if (rival != null) {
                delayCommit(rival, item);
            }
        }

        /** Delays the commit until the rival has read the stock or joined the queue, so time decides nothing. */
        private void delayCommit(Runnable rival, int item) {
            int ofOneHolder = znodes(item);
            reads.drainPermits();
            TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                @Override
                public void beforeCommit(boolean readOnly) {
                    new Thread(rival).start();
                    while (reads.availablePermits() == 0 && znodes(item) <= ofOneHolder) {
                        Thread.yield();
                    }
                }
            });
        }

        private int znodes(int item) {
            try {
                var lock = curator.checkExists().forPath("/stock/" + item);
                return lock == null ? 0 : lock.getNumChildren();
            } catch (Exception e) {
                throw new IllegalStateException(e);
            }
        }
    }
}

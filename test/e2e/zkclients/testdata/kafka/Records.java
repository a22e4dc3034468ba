import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes 100 records to a Kafka topic, then reads all records of the topic in a new consumer group.
 *
 * Each line of the input has: the brokers, the topic, the number of replicas of each partition that must be
 * in sync first, and the number of records that the topic already has. A missing topic is created with two
 * partitions and two replicas. The response is a line with the number of records read, or with the error.
 * For a line with only the brokers and a consumer group, the response is the sum of the group's committed offsets.
 */
class Records {
    static final int WRITTEN = 100;
    static long end; // deadline of the current line, in System.nanoTime

    public static void main(String[] args) throws Exception {
        var answers = System.out;
        System.setOut(System.err); // for the log of Kafka's client
        var in = new BufferedReader(new InputStreamReader(System.in));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            end = System.nanoTime() + TimeUnit.SECONDS.toNanos(180);
            try {
                String[] words = line.split(" ");
                if (words.length == 2) {
                    answers.println(committed(words[0], words[1]) + " committed");
                    continue;
                }
                int existing = Integer.parseInt(words[3]);
                run(words[0], words[1], Integer.parseInt(words[2]), existing);
                answers.println(existing + WRITTEN + " records");
            } catch (Throwable e) {
                answers.println(e.toString().replace('\n', ' '));
                e.printStackTrace();
            }
        }
        System.exit(0); // do not wait for clients that try to reach a stopped broker
    }

    static long committed(String brokers, String group) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", brokers))) {
            return admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().values().stream().mapToLong(o -> o.offset()).sum();
        }
    }

    static void run(String brokers, String topic, int inSync, int existing) throws Exception {
        while (!ready(brokers, topic, inSync)) {
            pause(inSync + " replicas in sync");
        }
        write(brokers, topic, existing);
        read(brokers, topic, existing + WRITTEN);
    }

    /**
     * Creates the topic if it is missing, and returns whether each partition has the wanted number of
     * replicas in sync. It uses a new client each time, because a client may keep asking a stopped broker
     * that it knows.
     */
    static boolean ready(String brokers, String topic, int want) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", brokers, "request.timeout.ms", 2_000, "default.api.timeout.ms", 5_000))) {
            try {
                admin.createTopics(List.of(new NewTopic(topic, 2, (short) 2))).all().get();
            } catch (ExecutionException e) {
                if (e.getCause() instanceof RetriableException) {
                    return false;
                }
                if (!(e.getCause() instanceof TopicExistsException)) {
                    throw e;
                }
            }
            return inSync(admin, topic, want);
        }
    }

    static boolean inSync(Admin admin, String topic, int want) throws Exception {
        List<TopicPartitionInfo> partitions;
        try {
            partitions = admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions();
        } catch (ExecutionException e) {
            return false; // the broker does not know the topic yet
        }
        return partitions.size() == 2 && partitions.stream().allMatch(p -> p.leader() != null && p.isr().size() == want);
    }

    static void write(String brokers, String topic, int from) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", brokers, "acks", "all", "delivery.timeout.ms", 60_000, "max.block.ms", 60_000, "request.timeout.ms", 5_000);
        try (var producer = new KafkaProducer<String, String>(settings, new StringSerializer(), new StringSerializer())) {
            List<Future<?>> sent = new ArrayList<>();
            for (int i = from; i < from + WRITTEN; i++) {
                sent.add(producer.send(new ProducerRecord<>(topic, "key-" + i, "record-" + i)));
            }
            for (Future<?> f : sent) {
                f.get();
            }
        }
    }

    /**
     * Reads all records. Each may have only one offset, because the producer is idempotent. But a consumer
     * that has to rejoin its group may read an offset twice.
     */
    static void read(String brokers, String topic, int want) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", brokers, "group.id", "group-" + want + "-" + topic, "auto.offset.reset", "earliest", "request.timeout.ms", 5_000);
        Map<String, String> seen = new HashMap<>();
        try (var consumer = new KafkaConsumer<String, String>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (seen.size() < want) {
                for (ConsumerRecord<String, String> r : consumer.poll(Duration.ofMillis(200))) {
                    String place = r.partition() + "@" + r.offset(), other = seen.put(r.value(), place);
                    if (other != null && !other.equals(place)) {
                        throw new AssertionError(r.value() + " is at " + other + " and at " + place);
                    }
                }
                pause(want + " records; there are " + seen.size());
            }
            consumer.commitSync();
        }
        for (int i = 0; i < want; i++) {
            if (!seen.containsKey("record-" + i)) {
                throw new AssertionError("record-" + i + " is missing");
            }
        }
    }

    /** Sleeps for a moment before the next try, or fails if the deadline has passed. */
    static void pause(String what) throws InterruptedException {
        if (System.nanoTime() > end) {
            throw new AssertionError("timed out waiting for " + what);
        }
        Thread.sleep(50);
    }
}

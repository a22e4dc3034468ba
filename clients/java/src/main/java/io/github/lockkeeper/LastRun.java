package io.github.lockkeeper;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The record of a run: the value NAME/last-run, which the other clients write too. The job does not depend on it, so a
 * failed write only causes a warning. The data of another program stays.
 */
final class LastRun {
    private static final Logger LOG = LoggerFactory.getLogger(LastRun.class);
    private static final long TIMEOUT_NANOS = Duration.ofSeconds(5).toNanos();

    /** A field of a JSON object without nested values, with the bracket or comma before it. */
    private static final Pattern FIELD = Pattern.compile(
            "\\G\\s*[{,]\\s*\"(\\w+)\"\\s*:\\s*(?:([1-9]\\d{0,17})\\b(?!\\.)|\"(?:[^\"\\\\]++|\\\\.)*+\"|[-+.\\w]+)");

    /** The runtime's name is PID@HOST. The pattern also removes the characters that JSON would have to escape. */
    private static final String HOST =
            ManagementFactory.getRuntimeMXBean().getName().replaceAll("^\\d+@|[\"\\\\\\p{Cntrl}]", "");

    private final Hold hold;
    private final Gap gap;
    private final String path;

    LastRun(Hold hold, Gap gap) {
        this.hold = hold;
        this.gap = gap;
        this.path = hold.contender.directory + "/last-run";
    }

    /** Records that the run has started, with this end of its gap. */
    void recordStart(long notBefore) throws InterruptedException {
        try {
            write(notBefore, "", System.nanoTime() + TIMEOUT_NANOS);
        } catch (TimeoutException e) {
            warn(e);
        }
    }

    /**
     * Records the end, also in an interrupted thread and after a loss, unless a later run has replaced the record. If
     * no member answers while the hold lasts, it closes the hold. The record then continues in the background, for one
     * session timeout at most, and the release follows it: without a lock and a result, the run would seem dead.
     */
    void recordEnd(String result) {
        String end = ",\"result\":\"" + result + "\",\"end_ms\":" + gap.now();
        long began = System.nanoTime();
        boolean held = hold.isHeld();
        if (!writeEnd(end, began + TIMEOUT_NANOS) && held) {
            hold.closeAfter(() -> writeEnd(end, began + hold.contender.session.timeoutNanos()));
        }
    }

    /** Returns false if the write has no answer. */
    private boolean writeEnd(String end, long deadline) {
        boolean interrupted = Thread.interrupted();
        try {
            write(gap.notBefore(), end, deadline);
            return true;
        } catch (TimeoutException e) {
            LOG.warn("No member has confirmed the end of the run in {} yet", path);
        } catch (InterruptedException e) {
            interrupted = true;
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
        return false;
    }

    /** Writes the record. The text end has the fields of the run's end, and is empty at its start. */
    private void write(long notBefore, String end, long deadline) throws InterruptedException, TimeoutException {
        boolean ended = !end.isEmpty();
        try {
            Session.repeat(deadline, () -> {
                Session session = Session.of(hold.contender.session.curator()); // the hold's session may have expired
                Session.Znode old = session.read(deadline, path, null);
                String text = old == null ? "" : old.text();
                Map<String, Long> last = numbersIn(text);
                String record = encode(notBefore, last.get("last_success_ms"), end);
                boolean replaceable = text.matches("\\s*") || last.containsKey("token") && last.containsKey("start_ms");
                if (ended && last.getOrDefault("token", 0L) == hold.token()) {
                    session.commit(deadline, Op.setData(path, record.getBytes(UTF_8), old.stat().getVersion()));
                } else if (!ended && replaceable) {
                    session.commit(deadline, Op.check(hold.contender.path(), -1), session.write(path, record, old));
                }
                return null;
            });
        } catch (KeeperException | LockkeeperException | IllegalStateException e) {
            warn(e);
        }
    }

    private void warn(Exception cause) {
        LOG.warn("The run is not completely recorded in {}", path, cause);
    }

    private String encode(long notBefore, Long lastSuccess, String end) {
        return "{\"token\":" + hold.token() + ",\"host\":\"" + HOST + "\",\"start_ms\":" + hold.stat.getCtime()
                + ",\"not_before_ms\":" + notBefore
                + (lastSuccess == null ? "" : ",\"last_success_ms\":" + lastSuccess) + end + "}";
    }

    /** Returns the fields that are positive integers, or none if the text is not a JSON object like a record. */
    private static Map<String, Long> numbersIn(String text) {
        Map<String, Long> numbers = new HashMap<>();
        Matcher field = FIELD.matcher(text);
        int end = 0;
        while (field.find()) {
            end = field.end();
            if (field.group(2) != null) {
                numbers.put(field.group(1), Long.valueOf(field.group(2)));
            }
        }
        return text.substring(end).matches("\\s*}\\s*") ? numbers : Map.of();
    }
}

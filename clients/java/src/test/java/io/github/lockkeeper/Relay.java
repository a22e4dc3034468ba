package io.github.lockkeeper;

import java.io.Closeable;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.curator.utils.CloseableUtils;

/** A TCP proxy on loopback that loses data on demand. */
final class Relay implements Closeable {
    /** The directions in which data vanish. The end of a connection vanishes with them. */
    enum Cut { NONE, REQUESTS, ANSWERS, BOTH }

    /** Cuts the connection at the next ZooKeeper request with this opcode. */
    private record Trigger(int opcode, Cut cut) {}

    private final ServerSocket listener = new ServerSocket(0, 0, InetAddress.getLoopbackAddress());
    private final Queue<Socket> sockets = new ConcurrentLinkedQueue<>();
    private final AtomicReference<Trigger> trigger = new AtomicReference<>();
    private final AtomicInteger accepted = new AtomicInteger();
    private final AtomicLong answerBytes = new AtomicLong();
    private final ScheduledExecutorService lateWrites =
            Executors.newSingleThreadScheduledExecutor(task -> Clock.daemon("relay", task));
    private final int targetPort;
    private final boolean zooKeeper;
    private volatile Cut cut = Cut.NONE;
    private volatile int answerMillis;
    private volatile int latencyMillis;

    Relay(String target, boolean zooKeeper) throws IOException {
        this.targetPort = Integer.parseInt(target.substring(target.lastIndexOf(':') + 1));
        this.zooKeeper = zooKeeper;
        Clock.daemon("relay", this::accept).start();
    }

    String address() {
        return "127.0.0.1:" + listener.getLocalPort();
    }

    void cut(Cut directions) {
        cut = directions;
    }

    void cutAt(int opcode, Cut directions) {
        trigger.set(new Trigger(opcode, directions));
    }

    /** Makes each answer take this long, one after the other. */
    void delayAnswers(int millis) {
        answerMillis = millis;
    }

    /** Makes each answer this much later, without delaying the next one further. */
    void addLatency(int millis) {
        latencyMillis = millis;
    }

    /** Returns the number of connections so far. */
    int connections() {
        return accepted.get();
    }

    /** Returns the size of all answers and events so far. */
    long answerBytes() {
        return answerBytes.get();
    }

    boolean isCut() {
        return cut != Cut.NONE;
    }

    /** Closes all connections, and relays new ones. */
    void heal() throws IOException {
        closeConnections();
        cut = Cut.NONE;
    }

    @Override
    public void close() throws IOException {
        listener.close();
        closeConnections();
        lateWrites.shutdownNow();
    }

    private void closeConnections() throws IOException {
        while (!sockets.isEmpty()) {
            sockets.remove().close();
        }
    }

    private void accept() {
        while (!listener.isClosed()) {
            try {
                Socket client = listener.accept();
                accepted.incrementAndGet();
                sockets.add(client);
                var server = new Socket();
                sockets.add(server);
                Clock.daemon("relay", () -> copy(client, server, Cut.REQUESTS)).start();
            } catch (IOException ignored) {
                // The listener is closed.
            }
        }
    }

    private void copy(Socket from, Socket to, Cut direction) {
        try {
            if (direction == Cut.REQUESTS) {
                to.connect(new InetSocketAddress(listener.getInetAddress(), targetPort));
                Clock.daemon("relay", () -> copy(to, from, Cut.ANSWERS)).start();
            }
            to.setTcpNoDelay(true);
            var in = new DataInputStream(from.getInputStream());
            boolean broken = false; // a stream with a hole must not continue
            while (true) {
                byte[] data = read(in, direction);
                if (direction == Cut.ANSWERS) {
                    answerBytes.addAndGet(data.length);
                    Thread.sleep(answerMillis);
                }
                broken |= drops(direction);
                if (!broken && direction == Cut.ANSWERS && latencyMillis > 0) {
                    lateWrites.schedule(() -> {
                        to.getOutputStream().write(data);
                        return null;
                    }, latencyMillis, TimeUnit.MILLISECONDS);
                } else if (!broken) {
                    to.getOutputStream().write(data);
                }
            }
        } catch (IOException | InterruptedException e) {
            if (!drops(direction)) {
                CloseableUtils.closeQuietly(to);
                CloseableUtils.closeQuietly(from);
            }
        }
    }

    private boolean drops(Cut direction) {
        Cut now = cut;
        return now == direction || now == Cut.BOTH;
    }

    private byte[] read(DataInputStream in, Cut direction) throws IOException {
        if (!zooKeeper) {
            byte first = in.readByte();
            byte[] rest = in.readNBytes(in.available());
            return ByteBuffer.allocate(1 + rest.length).put(first).put(rest).array();
        }
        byte[] frame = new byte[in.readInt()];
        in.readFully(frame);
        Trigger next = trigger.get();
        if (next != null && direction == Cut.REQUESTS && ByteBuffer.wrap(frame).getInt(4) == next.opcode()) {
            trigger.set(null);
            cut = next.cut();
        }
        return ByteBuffer.allocate(4 + frame.length).putInt(frame.length).put(frame).array();
    }
}

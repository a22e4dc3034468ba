package io.github.lockkeeper;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A process that a test has started. */
final class Child implements AutoCloseable {
    private final Process process;
    private final Path output = Files.createTempFile("lockkeeper-test", ".log");
    private final Thread killer;

    Child(List<String> command) throws IOException {
        var builder = new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(output.toFile());
        builder.environment().keySet().removeIf(name -> name.startsWith("LOCKKEEPER_"));
        process = builder.start();
        killer = new Thread(this::stop);
        Runtime.getRuntime().addShutdownHook(killer);
    }

    static Child lockkeeper(String... arguments) throws IOException {
        String program = Objects.requireNonNull(System.getenv("LK_TEST_PROGRAM"), "set LK_TEST_PROGRAM to the binary");
        return new Child(Stream.concat(Stream.of(program), Stream.of(arguments)).toList());
    }

    /** Starts a JVM. It has ShedLock only if it needs it. */
    static Child java(Class<?> main, String... arguments) throws IOException {
        return java(System.getProperty("java.class.path"), main, arguments);
    }

    static Child java(String libraries, Class<?> main, String... arguments) throws IOException {
        String classPath = Stream.of(libraries.split(File.pathSeparator))
                .filter(entry -> main == JobProgram.class || !entry.contains("shedlock-core"))
                .collect(Collectors.joining(File.pathSeparator));
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        List<String> command = new ArrayList<>(List.of(java, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
                "-Dzookeeper.sasl.client=false", "-cp", classPath, main.getName()));
        command.addAll(List.of(arguments));
        return new Child(command);
    }

    /** Waits for a whole line of output with this prefix, and returns the rest of it. */
    String awaitLine(String prefix) throws IOException, InterruptedException {
        while (true) {
            boolean alive = process.isAlive();
            String text = Files.readString(output);
            String wholeLines = text.substring(0, text.lastIndexOf('\n') + 1);
            var line = wholeLines.lines().filter(l -> l.startsWith(prefix)).findAny();
            if (line.isPresent()) {
                return line.get().substring(prefix.length());
            }
            if (!alive) {
                throw new AssertionError("the process has ended without the line \"" + prefix + "\":\n" + text);
            }
            Thread.sleep(20);
        }
    }

    /** Returns the output so far. */
    Stream<String> lines() throws IOException {
        return Files.readString(output).lines();
    }

    void send(String line) throws IOException {
        process.getOutputStream().write((line + "\n").getBytes(UTF_8));
        process.getOutputStream().flush();
    }

    void signal(String name) throws IOException, InterruptedException {
        assertEquals(0, new ProcessBuilder("sh", "-c", "kill -" + name + " " + process.pid()).start().waitFor());
    }

    /** Closes the standard input, and returns the exit code. */
    int finish() throws IOException, InterruptedException {
        process.getOutputStream().close();
        return process.waitFor();
    }

    /** Sends SIGKILL. */
    void kill() {
        process.destroyForcibly().onExit().join();
    }

    /** Ends a process that is still running when the tests end. SIGTERM lets a temporary member delete its data. */
    private void stop() {
        process.destroy();
        process.onExit().completeOnTimeout(process, 15, TimeUnit.SECONDS).join();
        kill();
        output.toFile().delete();
    }

    @Override
    public void close() throws IOException {
        kill();
        Runtime.getRuntime().removeShutdownHook(killer);
        Files.deleteIfExists(output);
    }
}

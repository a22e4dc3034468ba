package io.github.lockkeeper;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ClockTest {
    private static long ageAfterTheTimeOfDayHasJumpedAnHour(Uptime uptime) {
        return new Clock.Moment(System.nanoTime(), System.currentTimeMillis() - 3_600_000, uptime).ageNanos();
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void settingTheTimeOfDayForwardDoesNotCount() {
        assertTrue(ageAfterTheTimeOfDayHasJumpedAnHour(Clock.now().uptime()) < 1_800e9);
    }

    @Test
    void settingTheTimeOfDayBackDoesNotCount() {
        var before = new Clock.Moment(System.nanoTime() - 1_000, Long.MAX_VALUE, Clock.now().uptime());
        assertTrue(before.ageNanos() >= 1_000);
    }

    @ParameterizedTest
    @ValueSource(strings = {"3700.00 0.00\n", "", "99.00 0.00\n"})
    void aSuspensionCountsUnlessAWorkingUptimeRefutesIt(String later, @TempDir Path dir) throws IOException {
        Path file = Files.writeString(dir.resolve("uptime"), "100.00 0.00\n");
        var uptime = new Uptime(file.toString());
        Files.writeString(file, later);
        assertTrue(ageAfterTheTimeOfDayHasJumpedAnHour(uptime) > 3_000e9);
    }

    @Test
    void aSuspensionCountsWithoutAnUptime(@TempDir Path dir) {
        assertTrue(ageAfterTheTimeOfDayHasJumpedAnHour(new Uptime(dir.resolve("none").toString())) > 3_000e9);
    }
}

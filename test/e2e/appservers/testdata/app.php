<?php
// Each request works under a lock, by the recipe of docs/programs/sidecar.md. app.py does the same.
declare(strict_types=1);

const STEP_SECONDS = 2;

// Returns the sidecar's response, and throws an exception unless it is a success.
function post(string $action): array
{
    $options = stream_context_create(['http' => ['method' => 'POST', 'timeout' => 60]]);
    $body = file_get_contents(getenv('LOCK_URL') . "/$action", false, $options);
    return json_decode($body ?: throw new RuntimeException("$action failed"), true);
}

function monotonic(): float
{
    return hrtime(true) / 1e9;
}

function record(int $token, float $now): void
{
    file_put_contents(getenv('JOURNAL'), sprintf("%d %d %.6f\n", getmypid(), $token, $now), FILE_APPEND);
}

$token = post('acquire?wait=30s&max_hold=' . getenv('MAX_HOLD'))['token'];
try {
    record($token, monotonic());
    for ($step = 0; $step < (int) $_SERVER['QUERY_STRING']; $step++) {
        $sent = monotonic();
        $safeTime = $sent + post("keepalive?token=$token")['deadline_after_ms'] / 1000 * 0.999;
        while (($now = monotonic()) < min($safeTime, $sent + STEP_SECONDS)) {
            record($token, $now);
            usleep(10_000);
        }
    }
} finally {
    post("release?token=$token");
}
echo 'finished';

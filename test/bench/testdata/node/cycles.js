// The worker program of the scenario typescript. clients.go describes its argument and its output.
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";

const task = JSON.parse(process.argv[2]);
const hot = new Set(task.names).size === 1;
const nowNs = () => Math.round(performance.now() * 1e6);

// Each function returns a client whose workers share one connection.
const systems = {
  async lockkeeper() {
    const { Lockkeeper } = await import("lockkeeper-client");
    const locks = new Lockkeeper({ endpoints: task.address });
    return { lock: (name) => locks.lock(name), release: (hold) => hold.release(), close: () => locks.close(), version: `Node.js ${process.versions.node}` };
  },
  async redis() {
    const require = createRequire(import.meta.url);
    const [Redis, Redlock] = [require("ioredis"), require("redlock")];
    const redis = new Redis(`redis://${task.address}`); // enableAutoPipelining would make it slower here
    const retry = task.retry_ms ? { retryDelay: task.retry_ms, retryJitter: task.retry_ms / 2 } : {};
    const redlock = new Redlock([redis], { retryCount: -1, ...retry });
    const version = `redlock ${require("redlock/package.json").version}`;
    return { lock: (name) => redlock.lock(name, 30_000), release: (lock) => lock.unlock(), close: () => redis.quit(), version };
  },
};

const client = await systems[task.system]();
let counts = { ops: 0, reacquired: 0, latencies: [] };
let stopped = false;
let [holder, lastWorker] = [null, null];

async function work(name, worker) {
  while (!stopped) {
    const start = nowNs();
    const hold = await client.lock(name);
    if (hot) {
      if (holder !== null) throw new Error("two workers hold one lock");
      holder = worker;
      counts[lastWorker === worker ? "reacquired" : "ops"]++;
      counts.latencies.push(nowNs() - start);
      await null; // another grant of the same message would now find the lock held
      [holder, lastWorker] = [null, worker];
    }
    await client.release(hold);
    if (!hot) {
      counts.ops++;
      counts.latencies.push(nowNs() - start);
    }
  }
}

const workers = Promise.all(task.names.map(work));
await sleep(task.warm_ms);
console.log();

counts = { ops: 0, reacquired: 0, latencies: [] };
const [began, cpuBefore] = [nowNs(), process.cpuUsage()];
await sleep(task.span_ms);
while (counts.ops === 0) await sleep(10);
const { user, system } = process.cpuUsage(cpuBefore);
const result = { ops: counts.ops, reacquired: counts.reacquired, wall_ns: nowNs() - began, cpu_ns: 1000 * (user + system) };
stopped = true;
await workers; // their last cycles waited longest, so their latencies count
await client.close();
console.log(JSON.stringify({ ...result, latencies_ns: counts.latencies, version: client.version }));

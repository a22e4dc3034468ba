// In a suspension, the wall clock and Linux's uptime move on, and the monotonic clock and the timers stand still.
import fs from "node:fs";
import vm from "node:vm";

const realNow = Date.now;
let offsetMs = 0;
vm.runInNewContext = () => () => realNow() + offsetMs; // the client gets its Date.now from this function

const { readFileSync } = fs;
let suspendedMs = 0;

/** A test can replace read, which returns the content of /proc/uptime. */
export const uptime = {
  read: () => `${(Number.parseFloat(readFileSync("/proc/uptime", "ascii")) + suspendedMs / 1000).toFixed(3)} 0.00\n`,
};
fs.readFileSync = (path, ...rest) => (path === "/proc/uptime" ? uptime.read() : readFileSync(path, ...rest));

export const moveWallClock = (ms) => (offsetMs += ms);

export function suspend(ms) {
  suspendedMs += ms;
  moveWallClock(ms);
}

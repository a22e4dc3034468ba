// In a suspension, the wall clock moves on, and the monotonic clock and the timers stand still.
import vm from "node:vm";

const realNow = Date.now;
let offsetMs = 0;
vm.runInNewContext = () => () => realNow() + offsetMs; // the client gets its Date.now from this function

export const moveWallClock = (ms) => (offsetMs += ms);

// In a suspension, the wall clock moves on, and the monotonic clock and the timers stand still.
const realNow = Date.now;
let offsetMs = 0;
Date.now = () => realNow() + offsetMs;

export const moveWallClock = (ms) => (offsetMs += ms);

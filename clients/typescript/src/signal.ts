// The waits on one signal share one listener. Node.js reports the eleventh listener of a signal as a leak.
const callbacks = new WeakMap<AbortSignal, Set<() => void>>();

/** Calls callback when the signal aborts, and returns a function that prevents that. */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  const waiting = callbacks.get(signal) ?? new Set();
  waiting.add(callback);
  callbacks.set(signal, waiting);
  signal.addEventListener("abort", notify); // a signal ignores a listener that it has already
  return () => {
    waiting.delete(callback);
    if (waiting.size === 0) signal.removeEventListener("abort", notify);
  };
}

function notify(this: AbortSignal): void {
  for (const callback of callbacks.get(this) ?? []) callback();
}

/** Blocks this thread for a few milliseconds. The fake timers of test runners do not affect it. */
export function block(delayMs: number): void {
  try {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, delayMs)
  } catch {
    // Electron's renderers have no SharedArrayBuffer, or forbid a wait on their main thread.
    const endSeconds = process.uptime() + delayMs / 1000
    while (process.uptime() < endSeconds);
  }
}

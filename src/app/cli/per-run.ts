/**
 * Holds state that lasts for one run of a command, and is created at its first use. Tests run many
 * commands concurrently in one process, and give each command its own `process` object: see
 * test/harness/cli.ts.
 */
export function perRun<State extends object>(make: () => State): () => State {
  const states = new WeakMap<NodeJS.Process, State>()
  return () => states.getOrInsertComputed(process, () => make())
}

/**
 * State that lasts for one run of a command, made at its first use. Tests run many commands side by
 * side in one process, and show each a `process` of its own: see test/harness/cli.ts.
 */
export function perRun<State extends object>(make: () => State): () => State {
  const states = new WeakMap<NodeJS.Process, State>()
  return () => states.getOrInsertComputed(process, () => make())
}

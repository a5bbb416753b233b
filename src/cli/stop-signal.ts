/** Tells a long-running command to stop. */

let controller: AbortController | null = null

/**
 * Aborted by SIGINT, SIGTERM, or when the reader of stdout has gone away. The command then stops
 * cleanly; a second signal ends the process at once.
 */
export function stopSignal(): AbortSignal {
  if (controller !== null) return controller.signal
  const made = new AbortController()
  controller = made
  for (const name of ['SIGINT', 'SIGTERM'] as const) {
    process.on(name, () => {
      if (made.signal.aborted) process.exit(EXIT_SIGNALLED)
      made.abort()
    })
  }
  return made.signal
}

/** The exit code that shells report for a process ended by SIGINT. */
const EXIT_SIGNALLED = 130

/**
 * Aborts the signal because stdout is closed. Returns false if no command uses the signal, in which
 * case the process can exit at once.
 */
export function stopForClosedPipe(): boolean {
  controller?.abort()
  return controller !== null
}

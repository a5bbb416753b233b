/**
 * Handles the signals that a command receives. docs/operations/cluster.md lists their effects for
 * users.
 */
import { isatty } from 'node:tty'
import { perRun } from './per-run.ts'

const IS_WINDOWS = process.platform === 'win32'

/** The exit code that shells report for a process ended by SIGINT. */
const EXIT_SIGNALLED = 130

/**
 * `nohup` makes a program ignore SIGHUP, but Node undoes that before our code runs. What remains
 * of `nohup` is that it takes the standard streams off the terminal; that of macOS leaves stdin.
 * They are looked at now, because a terminal that has hung up is none to `isatty`.
 */
const IS_ON_TERMINAL = (process.platform === 'linux' ? [0, 1, 2] : [1, 2]).some((fd) => isatty(fd))

/** For every command, before its code is loaded. */
export function ignoreStraySignals(): void {
  if (IS_WINDOWS) return
  // Node would open its debugger, which lets every user of the machine run code in this process.
  process.on('SIGUSR1', () => {})
  if (!IS_ON_TERMINAL) process.on('SIGHUP', () => {})
}

/** Calls `listener` at every signal that asks the command to stop. They no longer end the process. */
export function onStopSignal(listener: (signal: NodeJS.Signals) => void): void {
  for (const signal of stopSignals()) process.on(signal, () => listener(signal))
}

export function stopSignals(): NodeJS.Signals[] {
  // Ctrl-C, Ctrl-Break, and a closing window, which kills the process some seconds later.
  if (IS_WINDOWS) return ['SIGINT', 'SIGBREAK', 'SIGHUP']
  const signals: NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGQUIT']
  if (IS_ON_TERMINAL) signals.push('SIGHUP')
  // Node listens for it after `--report-on-signal` or `--heapsnapshot-signal=SIGUSR2`.
  if (process.listenerCount('SIGUSR2') === 0) signals.push('SIGUSR2')
  return signals
}

const stopping = perRun((): { controller: AbortController | null } => ({ controller: null }))

/**
 * Aborted by a signal to stop, or when the reader of stdout has gone away. The command then stops
 * cleanly; a second signal ends the process at once.
 */
export function stopSignal(): AbortSignal {
  const state = stopping()
  if (state.controller !== null) return state.controller.signal
  const made = new AbortController()
  state.controller = made
  onStopSignal((signal) => {
    // One closing terminal can send SIGHUP twice: through the shell and through the kernel.
    if (made.signal.aborted && signal !== 'SIGHUP') process.exit(EXIT_SIGNALLED)
    made.abort()
  })
  return made.signal
}

/**
 * Aborts the signal because stdout is closed. Returns false if no command uses the signal, in which
 * case the process can exit at once.
 */
export function stopForClosedPipe(): boolean {
  const { controller } = stopping()
  controller?.abort()
  return controller !== null
}

import { isatty } from 'node:tty'
import { exitCodes, reportFailure } from './failure.ts'
import { stopForClosedPipe } from './stop-signal.ts'

/**
 * Ends the command without an error when its terminal or pipe closes, as in
 * `highwater consume … | head`.
 */
export function endWithReader(): void {
  process.stdout.on('error', onError)
  if (isatty(2)) process.stderr.on('error', () => {})
}

/** Ignores errors on stdout and stderr. A node must keep serving when nobody reads its output. */
export function outliveReader(): void {
  process.stdout.off('error', onError)
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {})
}

function onError(error: NodeJS.ErrnoException): void {
  const isClosed = error.code === 'EPIPE' || (error.code === 'EIO' && process.stdout.isTTY)
  if (!isClosed) process.exit(reportFailure(error))
  if (!stopForClosedPipe()) process.exit(exitCodes.success)
}

/**
 * The only place that writes to stdout and stderr (`output.test.ts` checks that). It escapes
 * control characters, because group ids, client ids and error messages are untrusted text, and a
 * terminal would obey the control characters in that text.
 */
import { escapeHidden } from '#foundation/base'

/** Escapes control characters and invisible ones, but not tabs and line feeds. JSON keeps its values. */
export function harmless(text: string): string {
  return escapeHidden(text, (it) => (it === '\t' || it === '\n' ? it : escaped(it)))
}

/** Escapes tabs and line feeds too, for a name that must not forge a line or a column. */
export function oneLine(text: string): string {
  return escapeHidden(text, escaped)
}

function escaped(control: string): string {
  return control === '\n' ? '\\n' : `\\x${control.charCodeAt(0).toString(16).padStart(2, '0')}`
}

/** @param style adds our own colours, after the text has been escaped */
export function printOut(text: string, style = (it: string): string => it): void {
  process.stdout.write(style(harmless(text)))
}

/** @param style as for {@link printOut} */
export function printErr(text: string, style = (it: string): string => it): void {
  process.stderr.write(style(harmless(text)))
}

/**
 * Like {@link printOut}, but waits for the write. Returns false if the pipe is closed, which also
 * aborts the signal of `stop-signal.ts`.
 */
export function writeOut(text: string): Promise<boolean> {
  return writeRecords(Buffer.from(harmless(text)))
}

/** Like {@link writeOut}, but byte for byte. Only for `consume`, which escapes for a terminal itself. */
export function writeRecords(bytes: Uint8Array): Promise<boolean> {
  return new Promise((resolve) => {
    process.stdout.write(bytes, (error) => resolve(!error))
  })
}

/**
 * Tells whether a command's argument is a replicated log's name or an embedded log's directory.
 * Also parses an offset argument, and refuses to change another user's embedded log as root.
 */
import { existsSync, statSync } from 'node:fs'
import { resolve, sep } from 'node:path'
import { InvalidArgumentError } from 'commander'
import { LogError } from '#storage/log'
import { note } from '../command-kit.ts'

export const LOG_HELP = "a replicated log's name, or an embedded log's directory with a slash in it"

/** Null for a name. */
export function directoryOf(log: string): string | null {
  const path = resolve(log).replaceAll(sep, '/')
  // No topic can have such a name.
  if (/[/\\]|^\.\.?$/.test(log)) return path
  if (existsSync(`${path}/log-0`))
    note(`asking the cluster. For the embedded log in this directory, write ./${log}`)
  return null
}

export function offsetArgument(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text)
  throw new InvalidArgumentError('It must be a whole number from 0 on.')
}

export function refuseRoot(path: string): void {
  const uid = statSync(`${path}/log-0`, { throwIfNoEntry: false })?.uid ?? 0
  if (process.getuid?.() !== 0 || uid === 0) return
  const message = `Cannot change ${path} as root: its program could not write the new files. Run the command as its owner, as with sudo -u '#${uid}'`
  throw new LogError('NOT_ALLOWED', message)
}

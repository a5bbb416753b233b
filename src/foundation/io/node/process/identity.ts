/** Identifiers that distinguish this process from other processes, and a directory from its copies. */
import { readlinkSync, realpathSync, statSync } from 'node:fs'
import { hostname } from 'node:os'
import { diskError } from '../errors.ts'

export interface ProcessIdentity {
  readonly pid: number
  readonly hostname: string
  /** Processes with different ones, as in two containers, do not share 127.0.0.1. Null except on Linux. */
  readonly networkNamespace: string | null
}

export function thisProcess(): ProcessIdentity {
  return { pid: process.pid, hostname: hostname(), networkNamespace: networkNamespace() }
}

function networkNamespace(): string | null {
  try {
    return readlinkSync('/proc/self/ns/net')
  } catch {
    return null
  }
}

/** The same for every path that leads to this file or directory, and another for a copy. Throws DiskError. */
export function fileIdOf(path: string): string {
  try {
    const { dev, ino } = statSync(path, { bigint: true })
    return `${dev}:${ino}`
  } catch (error) {
    throw diskError('look at', path, error)
  }
}

/** The absolute path without symbolic links. Throws DiskError. */
export function realPathOf(path: string): string {
  try {
    return realpathSync(path)
  } catch (error) {
    throw diskError('look at', path, error)
  }
}

/** Opens embedded logs for a test, and clears up after it. */
import { afterEach, beforeEach, expect } from 'vitest'
import { LogError } from '../../storage/log/errors.ts'
import { crashCopy, realDisk, realIo, temporaryDirectory } from '../../storage/log/logs.fixture.ts'
import { openLog } from './index.ts'
import type { Log, LogRecord, OpenLogOptions } from './index.ts'
import { openForWriting } from './open-log.ts'

export let path = ''
export let log: Log
export const opened: Log[] = []
export const paths: string[] = []

export async function open(at = path, options: OpenLogOptions = {}): Promise<Log> {
  log = await openLog(at, options)
  opened.push(log)
  return log
}

/** Opens a state machine's log for writing, which `openLog` refuses. */
export function openAsCommand(at: string, options: OpenLogOptions): Promise<Log> {
  return openForWriting(at, options, 'command')
}

/** Each test of the file that calls this has a directory of its own, and leaves nothing open. */
export function withLogs(): void {
  beforeEach(() => {
    path = temporaryDirectory()
    paths.push(path)
  })

  afterEach(async () => {
    for (const each of opened.splice(0)) await each.close().catch(() => undefined)
    for (const each of paths.splice(0)) realDisk.removeTree(each)
  })
}

/** The values from `offset` on, as text. */
export async function values(of = log, offset = of.start): Promise<string[]> {
  const found: string[] = []
  for await (const record of of.iterate(offset)) found.push(text(record))
  return found
}

export function text(record: LogRecord): string {
  return record.value?.toString() ?? '(none)'
}

export async function codeOf(work: () => unknown): Promise<string> {
  try {
    await work()
  } catch (error) {
    expect(error).toBeInstanceOf(LogError)
    return (error as LogError).code
  }
  return 'nothing was thrown'
}

/** What `kill -9` would leave. */
export async function afterCrash(options: OpenLogOptions = {}): Promise<Log> {
  const copy = crashCopy(path)
  paths.push(copy)
  return open(copy, options)
}

export function soon(): Promise<void> {
  return new Promise((resolve) => void realIo.clock.after(5, resolve))
}

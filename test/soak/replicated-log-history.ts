/** The history of `replicated-log.ts`, and its judge: Porcupine, with the model in `porcupine/main.go`. */
import { readFileSync } from 'node:fs'

import { runOk } from '../harness/processes.ts'

export interface Register {
  readonly value: string
  readonly writes: number
}

interface Operation {
  readonly id: string
  readonly key: number
  /** Empty for a read. */
  readonly value: string
  readonly callUs: number
  readonly returnUs?: number
  /** What was read, or what a write has replaced. A write without it is pending: it may be stored. */
  readonly seen?: Register
  /** Its error said that it is not stored. */
  readonly isRefused?: boolean
}

/** A line in a copy's file. Those with the same id make one operation. */
export type Entry = Pick<Operation, 'id'> & Partial<Operation>

/**
 * Throws unless Porcupine accepts the history in these files, and rejects it with one stale read.
 * Returns what to say.
 */
export async function judgeHistory(
  porcupine: string,
  files: readonly string[],
  random: () => number,
): Promise<string> {
  const verdictOn = async (history: readonly Operation[]): Promise<string> =>
    (await runOk(porcupine, [], { stdin: JSON.stringify(history) })).stdout.trim()
  const all = files.flatMap(operationsIn)
  const history = all.filter(({ isRefused }) => isRefused !== true)
  const verdict = await verdictOn(history)
  if (verdict !== 'Ok') {
    throw new Error(`Porcupine says '${verdict}'. HIGHWATER_KEEP=1 keeps files such as ${files[0]}`)
  }
  const planted = await verdictOn(withStaleRead(history, random))
  if (!planted.startsWith('Illegal')) throw new Error(`Porcupine says '${planted}' of a stale read`)
  const writes = history.filter(({ value }) => value !== '')
  const pendingCount = writes.filter(({ seen }) => seen === undefined).length
  return (
    `Porcupine finds ${history.length} operations linearizable: ${history.length - writes.length} reads, ` +
    `${writes.length - pendingCount} confirmed and ${pendingCount} pending writes; ` +
    `${all.length - history.length} more were refused. With a planted stale read it says '${planted}'`
  )
}

function operationsIn(file: string): Operation[] {
  const byId = new Map<string, Entry>()
  // The last line is empty, or was cut by a kill.
  for (const line of readFileSync(file, 'utf8').split('\n').slice(0, -1)) {
    const entry = JSON.parse(line) as Entry
    byId.set(entry.id, { ...byId.get(entry.id), ...entry })
  }
  return [...byId.values()] as Operation[]
}

/** One read misses the last write that was confirmed before it, and is otherwise right. */
function withStaleRead(history: readonly Operation[], random: () => number): Operation[] {
  const writes = new Map(history.map((it) => [it.id, it]))
  const candidates = history.flatMap((read) => {
    const { returnUs = Infinity, seen } = writes.get(read.seen?.value ?? '') ?? {}
    return read.value === '' && returnUs < read.callUs && seen !== undefined ? [{ read, seen }] : []
  })
  const chosen = candidates[Math.floor(random() * candidates.length)]
  if (chosen === undefined) throw new Error('No read has followed a confirmed write')
  return history.map((it) => (it === chosen.read ? { ...it, seen: chosen.seen } : it))
}

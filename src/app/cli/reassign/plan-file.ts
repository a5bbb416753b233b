/**
 * Reads and writes reassignment plans as JSON files, in the format that Kafka's own tool reads and
 * writes: `{"version":1,"partitions":[{"topic","partition","replicas","log_dirs"}]}`.
 */
import { readFileSync } from 'node:fs'
import { buffer } from 'node:stream/consumers'
import { partitionName } from '#foundation/base'
import { decodeText } from '#foundation/base/text-files'
import { writeFile } from '../durable-files.ts'
import { UsageError } from '../failure.ts'
import { plainJson } from '../text/commented-json.ts'
import { parseJson } from '../text/json-lines.ts'
import type { Placement } from './planner.ts'

/** Stands in `log_dirs` for a replica whose broker chooses. */
const ANY = 'any'

/** @param path `-`: stdin; rejects with UsageError */
export async function readPlan(path: string): Promise<Placement[]> {
  try {
    const bytes = path === '-' ? await buffer(process.stdin) : readFileSync(path)
    return parsePlan(decodeText(bytes))
  } catch (error) {
    throw new UsageError(`Cannot read the plan ${path}: ${(error as Error).message}`)
  }
}

/** Never overwrites: the file may hold the only way back from an earlier run. Rejects with UsageError. */
export async function writePlan(path: string, placements: readonly Placement[]): Promise<void> {
  try {
    await writeFile(path, `${JSON.stringify(planAsJson(placements))}\n`, { flag: 'wx' })
  } catch (error) {
    throw new UsageError(`Cannot write the plan ${path}: ${(error as Error).message}`)
  }
}

/** Throws an Error that says what is wrong. */
export function parsePlan(json: string): Placement[] {
  if (json.trim() === '') throw new Error('it is empty')
  // Kafka's ReassignPartitionsCommand takes a plan without a version as version 1, too.
  const { version = 1, partitions } = asObject(parseJson(plainJson(json)), 'the plan')
  if (version !== 1) throw new Error(`found version ${JSON.stringify(version)}, wanted 1`)
  if (!Array.isArray(partitions)) throw new Error("wanted a list 'partitions'")
  const placements = partitions.map(placementOf)
  const names = new Set<string>()
  for (const placement of placements) {
    const name = partitionName(placement)
    if (names.has(name)) throw new Error(`${name} stands in it twice`)
    names.add(name)
  }
  return placements
}

function placementOf(value: unknown, index: number): Placement {
  const what = `partitions[${index}]`
  const fields = asObject(value, what)
  const wrong = (name: string, wanted: string): Error => {
    const found = name in fields ? JSON.stringify(fields[name]) : `no '${name}'`
    return new Error(`${what}: found ${found}, wanted ${wanted}`)
  }
  const { topic, partition, replicas, log_dirs: logDirs } = fields
  if (typeof topic !== 'string' || topic === '') throw wrong('topic', 'a topic')
  if (!isId(partition)) throw wrong('partition', 'the number of a partition')
  const isList = Array.isArray(replicas) && replicas.length > 0 && replicas.every(isId)
  if (!isList || new Set(replicas).size !== replicas.length)
    throw wrong('replicas', 'replicas, a list of different broker ids')
  if ([logDirs ?? ANY].flat().every((dir) => dir === ANY)) return { topic, partition, replicas }
  if (!Array.isArray(logDirs) || logDirs.length !== replicas.length || !logDirs.every(isPath))
    throw wrong('log_dirs', `log_dirs, a list with a path or "${ANY}" for each replica`)
  return { topic, partition, replicas, logDirs: logDirs.map((dir) => (dir === ANY ? null : dir)) }
}

function isPath(value: unknown): value is string {
  return typeof value === 'string' && value !== ''
}

function asObject(value: unknown, what: string): Readonly<Record<string, unknown>> {
  if (typeof value === 'object' && value !== null && !Array.isArray(value))
    return value as Readonly<Record<string, unknown>>
  throw new Error(`${what}: wanted an object`)
}

function isId(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0
}

/** What {@link parsePlan} reads, before JSON.stringify. */
export function planAsJson(placements: readonly Placement[]): {
  readonly version: 1
  readonly partitions: readonly object[]
} {
  const partitions = placements.map(({ topic, partition, replicas, logDirs = [] }) => ({
    topic,
    partition,
    replicas,
    ...(logDirs.some((dir) => dir !== null) && { log_dirs: logDirs.map((dir) => dir ?? ANY) }),
  }))
  return { version: 1, partitions }
}

/** The frames that are mutated: requests of every served API in every version, and a few that are heavy on purpose. */
import type { Prng } from '#foundation/base'
import { apis, encodeRequest } from '#kafka/protocol'
import type { Api } from '#kafka/protocol'
import { allBombs } from './batches.ts'
import { Drafts } from './drafts.ts'
import type { World } from './drafts.ts'

/** One request as bytes for the socket, its length in front. */
export interface SeedFrame {
  readonly api: string
  readonly version: number
  readonly bytes: Buffer
  /** Where its record batch lies; null: it has none, or several. */
  readonly batch: { readonly start: number; readonly end: number } | null
}

/** Elements of the longest arrays that are tried: around what the server allows. */
const LONG_ARRAYS = [1_000, 10_000, 49_000, 250_000]
/** What fits a round. */
const HEAVY_BYTES_MAX = 8 * 1024 * 1024
const PRODUCE_KEY = 0

export interface Corpus {
  readonly frames: readonly SeedFrame[]
  /**
   * Long arrays and compressed bombs: each costs the server milliseconds, so they are sent rarely.
   * Encoding all of them takes many seconds, so each is encoded only when its turn comes.
   * `repeatsBombs` adds requests that hold up to a hundred bombs.
   */
  heavy(repeatsBombs: boolean): Generator<SeedFrame>
}

/** A request whose arrays are to be made `length` long. */
interface LongRequest {
  readonly api: Api
  readonly version: number
  readonly draft: Record<string, unknown>
  readonly length: number
}

/** API key → first and last version that the server says it serves. */
export type Served = ReadonlyMap<number, readonly [first: number, last: number]>

/** `perVersion` different requests of each version of each API in `served`. */
export function makeCorpus(prng: Prng, world: World, served: Served, perVersion: number): Corpus {
  const drafts = new Drafts(prng, world)
  const frames: SeedFrame[] = []
  const toLengthen: LongRequest[] = []
  for (const api of apis.values()) {
    const isServed = served.has(api.key)
    const [first, last] = api.versions
    for (let version = first; version <= last; version++) {
      const draft = (): Record<string, unknown> => drafts.of(api.request, version)
      // What is not served must be refused, too, but has no depth.
      for (let n = isServed ? perVersion : 1; n > 0; n--) {
        frames.push(frameOf(prng, api, version, draft()))
      }
      if (isServed && (version === first || version === last)) {
        for (const length of LONG_ARRAYS) toLengthen.push({ api, version, draft: draft(), length })
      }
    }
  }
  const fits = ({ bytes }: SeedFrame): boolean => bytes.length < HEAVY_BYTES_MAX
  return {
    frames,
    *heavy(repeatsBombs) {
      for (const { api, version, draft, length } of toLengthen) {
        yield* longArrays(draft, length)
          .map((long) => frameOf(prng, api, version, long))
          .filter(fits)
      }
      yield* bombFrames(prng, world, repeatsBombs).filter(fits)
    },
  }
}

function frameOf(prng: Prng, api: Api, version: number, draft: object): SeedFrame {
  const header = { correlationId: prng.int(0, 1000), clientId: prng.pick(['fuzz', '', null]) }
  const bytes = Buffer.concat(encodeRequest(api.request, version, header, draft))
  return { api: api.name, version, bytes, batch: batchIn(api, bytes, draft) }
}

/** The only batch of a Produce request, found in its bytes. */
function batchIn(api: Api, bytes: Buffer, draft: object): SeedFrame['batch'] {
  if (api.key !== PRODUCE_KEY) return null
  const { topicData } = draft as { topicData: { partitionData: { records: Buffer | null }[] }[] }
  const batches = topicData.flatMap(({ partitionData }) =>
    partitionData.flatMap(({ records }) => (records === null ? [] : [records])),
  )
  const [batch] = batches
  if (batch === undefined || batches.length > 1) return null
  const start = bytes.indexOf(batch)
  return { start, end: start + batch.length }
}

/** `draft` once for each of its arrays, with that array made `length` long. */
function longArrays(draft: Record<string, unknown>, length: number): Record<string, unknown>[] {
  const longer: Record<string, unknown>[] = []
  for (const [name, value] of Object.entries(draft)) {
    if (Array.isArray(value) && value.length > 0) {
      longer.push({ ...draft, [name]: Array.from({ length }, () => value[0] as unknown) })
      const [first] = value as unknown[]
      if (first !== null && typeof first === 'object' && !Buffer.isBuffer(first)) {
        const inner = longArrays(first as Record<string, unknown>, length)
        longer.push(...inner.map((element) => ({ ...draft, [name]: [element] })))
      }
    }
  }
  return longer
}

/** Produce requests with every bomb, and with a hundred small ones. */
function bombFrames(prng: Prng, { topics }: World, repeats: boolean): SeedFrame[] {
  const api = apis.get(PRODUCE_KEY) as Api
  const [topic] = topics
  return allBombs().flatMap((batch) => {
    const requestOf = (count: number): object => ({
      acks: -1,
      timeoutMs: 1000,
      topicData: [
        {
          name: topic?.name,
          partitionData: Array.from({ length: count }, () => ({ index: 0, records: batch })),
        },
      ],
    })
    const counts = repeats ? [1, batch.length < 20_000 ? 100 : 5] : [1]
    return counts.map((count) => frameOf(prng, api, 9, requestOf(count)))
  })
}

/** The clients that overload the nodes. Each connects first, and works when it is told to. */
import type { Prng } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { SimProcess, World } from '#foundation/simulated'
import * as kafka from '#kafka/protocol'
import { RpcError } from '#kafka/rpc'
import { KAFKA_PORT } from '../cluster/profile.ts'
import { connect, fetchOf, LoadClient, VERSION } from './client.ts'
import { FETCH_COST, KIB, NODE_BYTES_PER_SECOND, PRODUCE_COST } from './profile.ts'
import type { LoadKind, OverloadProfile } from './profile.ts'
import type { LoadPartition, LoadTopic } from './topic.ts'

/** Producers with acks=all together keep this many budgets in flight. */
const BUDGETS_IN_FLIGHT = 5
/** The default of Java's producer. */
const LEADER_ACK_IN_FLIGHT = 5
const DEAF_FETCHES = 8

/** What the clients of a run share. */
export interface Stage {
  readonly world: World
  readonly profile: OverloadProfile
  readonly topic: LoadTopic
  readonly prng: Prng
  /** False once the clients must start nothing new. */
  readonly isLoading: boolean
  newBatchId(): number
  /** Adds to the report of the seeds. */
  count(what: string): void
  /** Notes the bytes of records that a client has had acknowledged, or has fetched. */
  served(kind: LoadKind, sizeBytes: number): void
}

/** One client of a load, and how many that load has. */
export interface Seat {
  readonly kind: LoadKind
  readonly index: number
  readonly count: number
}

/** Resolves when the load has ended and the client has all its answers. */
export type Work = () => Promise<void>

export const LOADS: Record<LoadKind, (stage: Stage, seat: Seat) => Promise<Work>> = {
  producers(stage, seat) {
    const { budgetBytes, recordBytes } = stage.profile
    const depth = Math.ceil((BUDGETS_IN_FLIGHT * budgetBytes) / (seat.count * recordBytes))
    return producer(stage, seat, stage.topic.replicated, -1, depth)
  },
  leaderAckProducers: (stage, seat) =>
    producer(stage, seat, stage.topic.leaderAcked, 1, LEADER_ACK_IN_FLIGHT),
  consumers,
  largeReaders,
  largeWriters,
  deafReaders,
  impostors,
  storm,
}

/** Sends at its share of the offered rate, with at most `depth` requests in flight. */
async function producer(
  stage: Stage,
  seat: Seat,
  partitions: readonly LoadPartition[],
  acks: -1 | 1,
  depth: number,
): Promise<Work> {
  const { factor, recordBytes } = stage.profile
  const partition = partitions[seat.index % partitions.length] as LoadPartition
  const client = await LoadClient.open(processOf(stage, seat), partition)
  const bytesPerSecond = (factor * NODE_BYTES_PER_SECOND) / PRODUCE_COST / seat.count
  const gapMs = (1000 * recordBytes) / bytesPerSecond
  const send = async (): Promise<void> => {
    await client.produce(stage.newBatchId(), recordBytes, acks)
    stage.served(seat.kind, recordBytes)
  }
  return async () => {
    const inFlight: Array<Promise<void>> = []
    while (stage.isLoading) {
      inFlight.push(send().catch((error: unknown) => stage.world.fail(error)))
      await client.sleep(2 * gapMs * stage.prng.float())
      if (inFlight.length >= depth) await inFlight.shift()
    }
    await Promise.all(inFlight)
  }
}

/** Reads the backlog again and again. Its link carries its share of the offered rate. */
async function consumers(stage: Stage, seat: Seat): Promise<Work> {
  const { factor, budgetBytes } = stage.profile
  const { backlog } = stage.topic
  const bytesPerSecond = (factor * NODE_BYTES_PER_SECOND) / FETCH_COST / seat.count
  const client = await LoadClient.open(processOf(stage, seat, bytesPerSecond), backlog)
  return async () => {
    for (let offset = 0; stage.isLoading;) {
      const { batches, sizeBytes } = await client.fetch(offset, budgetBytes / 2)
      stage.served(seat.kind, sizeBytes)
      offset = (offset + batches.length) % backlog.ackedCount
    }
  }
}

/** Needs seconds to receive one record that is large against the budget, and reads it once. */
async function largeReaders(stage: Stage, seat: Seat): Promise<Work> {
  const process = processOf(stage, seat, slowLinkOf(stage))
  const client = await LoadClient.open(process, stage.topic.largeBacklog)
  return async () => {
    for (let sizeBytes = 0; sizeBytes === 0;) {
      sizeBytes = (await client.fetch(0, stage.profile.recordBytes)).sizeBytes
      stage.served(seat.kind, sizeBytes)
    }
  }
}

/** Needs seconds to send one such record. */
async function largeWriters(stage: Stage, seat: Seat): Promise<Work> {
  const { largeRecordBytes } = stage.profile
  const client = await LoadClient.open(processOf(stage, seat, slowLinkOf(stage)), stage.topic.large)
  return async () => {
    await client.produce(stage.newBatchId(), largeRecordBytes, -1)
    stage.served(seat.kind, largeRecordBytes)
  }
}

/** Asks for much, reads nothing, and never leaves by itself. */
async function deafReaders(stage: Stage, seat: Seat): Promise<Work> {
  const { io, name } = processOf(stage, seat)
  const partition = seat.index === 0 ? stage.topic.largeBacklog : stage.topic.backlog
  const address = { host: `node${partition.leaderId}`, port: KAFKA_PORT, timeoutMs: 1_000 }
  const connection = await io.network.connect(address)
  connection.pause()
  const draft = fetchOf(partition, 0, stage.profile.budgetBytes)
  return () => {
    for (let correlationId = 0; correlationId < DEAF_FETCHES; correlationId++) {
      const header = { correlationId, clientId: name }
      connection.write(kafka.encodeRequest(kafka.FetchRequest, VERSION, header, draft))
    }
    return Promise.resolve()
  }
}

/** Asks for a whole budget as a follower would, and reads it slowly. It may be refused or cut. */
async function impostors(stage: Stage, seat: Seat): Promise<Work> {
  const { budgetBytes } = stage.profile
  const { backlog } = stage.topic
  const process = processOf(stage, seat, 256 * KIB)
  const connection = await connect(process, backlog.leaderId, 'broker-2-fetcher')
  const draft = { ...fetchOf(backlog, 0, budgetBytes), replicaId: seat.index % 2 === 0 ? 2 : -1 }
  const api = [kafka.FetchRequest, kafka.FetchResponse] as const
  return () =>
    unlessClosed(async () => {
      while (stage.isLoading) {
        const { responses } = await connection.send(...api, draft, { version: VERSION })
        stage.served(seat.kind, responses[0]?.partitions[0]?.records?.length ?? 0)
        await sleep(process.io.clock, 1_000)
      }
    })
}

/** Opens a connection to node 1, holds it for a while, and opens the next. It may be refused. */
function storm(stage: Stage, seat: Seat): Promise<Work> {
  const process = processOf(stage, seat)
  const pause = (msMax: number): Promise<void> =>
    sleep(process.io.clock, stage.prng.float() * msMax)
  const visit = async (): Promise<void> => {
    const connection = await connect(process, 1)
    // The others stay silent.
    if (seat.index % 4 !== 0) {
      await connection.send(kafka.MetadataRequest, kafka.MetadataResponse, { topics: [] })
    }
    await pause(6_000)
    connection.close()
  }
  return Promise.resolve(async () => {
    while (stage.isLoading) {
      await unlessClosed(visit, () => stage.count('refused connections'))
      await pause(1_000)
    }
  })
}

/** Each client has a machine of its own, and so its own link. */
function processOf(stage: Stage, seat: Seat, linkBytesPerSecond = Infinity): SimProcess {
  const machine = stage.world.machine(`${seat.kind}${seat.index}`, { linkBytesPerSecond })
  return machine.process('client')
}

function slowLinkOf({ profile, prng }: Stage): number {
  return profile.largeRecordBytes / (1.5 + 1.5 * prng.float())
}

async function unlessClosed(work: Work, onClosed = (): void => {}): Promise<void> {
  try {
    await work()
  } catch (error) {
    if (!(error instanceof RpcError) || error.code !== 'CLOSED') throw error
    onClosed()
  }
}

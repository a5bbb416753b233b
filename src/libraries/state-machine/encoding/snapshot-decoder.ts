/** Decodes a snapshot. If the state's format is streamed, each chunk is decoded as it arrives. */
import { inChunksOf, present } from '#foundation/base'
import { TimeSlice } from '#foundation/io'
import type { Clock } from '#foundation/io'
import type { StateDecoder } from '../built-in.ts'
import type { MachineDefinition } from '../definition.ts'
import { splitSnapshot, versionAt } from '../format.ts'
import type { SnapshotHeader } from '../format.ts'
import type { Rules } from '../rules.ts'
import { keepAll, LARGE_READ_BYTES } from './snapshot-data.ts'
import type { SnapshotData } from './snapshot-data.ts'

/** Decoding so much takes a few milliseconds. The header of a built-in machine is much shorter. */
const STEP_BYTES = 128 * 1024

/** A whole snapshot that has been read. Only its methods throw the errors of its content, as LogError. */
export interface ReceivedSnapshot {
  readonly sizeBytes: number
  header(): SnapshotHeader
  /** Call it once, with the rules of the version that the header names. */
  state(rules: Rules): object
}

export function receivedWhole(data: Uint8Array): ReceivedSnapshot {
  return {
    sizeBytes: data.length,
    header: () => splitSnapshot(data),
    state: (rules) => rules.decodeState(splitSnapshot(data).state),
  }
}

/** Reads all chunks. It runs none of a program's code, because the chunks may turn out to be damaged. */
export async function receiveSnapshot(
  definition: MachineDefinition,
  snapshot: SnapshotData,
  clock: Clock,
): Promise<ReceivedSnapshot> {
  if (!definition.isStreamed) return receivedWhole(await keepAll(snapshot))
  const slice = new TimeSlice(clock, 'background')
  let first: Buffer | undefined
  let decoder: StateDecoder<object> | undefined
  /** It waits for the checksum. If that differs, the snapshot is damaged, and an older one is used. */
  let failure: { readonly error: unknown } | undefined
  const write = (chunk: Buffer): void => {
    if (decoder !== undefined) return decoder.write(chunk)
    const { upgrades, state } = splitSnapshot((first = chunk))
    const rules = definition.rulesOf(versionAt(upgrades, Infinity), 'its snapshot')
    decoder = present(rules.streamedFormat, 'all versions are streamed').decoder()
    decoder.write(state)
  }
  for await (const chunk of inChunksOf(STEP_BYTES, snapshot.chunks(LARGE_READ_BYTES))) {
    try {
      if (failure === undefined) write(chunk)
    } catch (error) {
      failure = { error }
    }
    if (slice.isSpent()) await slice.yield()
  }
  if (first === undefined) return receivedWhole(Buffer.of())
  const head = first
  return {
    sizeBytes: snapshot.sizeBytes,
    header: () => splitSnapshot(head),
    state: (rules) =>
      rules.decodeStateBy(() => {
        if (failure !== undefined) throw failure.error
        return present(decoder, 'the first chunk has made a decoder').end()
      }),
  }
}

/** Decodes a snapshot beside the live state. Rejects with LogError. */
export async function decodeCopy(
  definition: MachineDefinition,
  snapshot: SnapshotData,
  clock: Clock,
): Promise<{ rules: Rules; state: object; upgrades: SnapshotHeader['upgrades'] }> {
  const received = await receiveSnapshot(definition, snapshot, clock)
  const { upgrades } = received.header()
  const rules = definition.rulesOf(versionAt(upgrades, Infinity), 'its snapshot')
  return { rules, state: received.state(rules), upgrades }
}

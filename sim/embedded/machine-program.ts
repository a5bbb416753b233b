/** The other program of the embedded profile: several callers use one state machine. */
import type { Prng } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { SimProcess } from '#foundation/simulated'
import { LogError, openStateMachine } from '#libraries/embedded-log'
import type { StateMachine } from '#libraries/embedded-log'
import type { OpenedLog } from '../../src/libraries/embedded-log/log.ts'
import { erases } from '../erasing.ts'
import { SEGMENT_BYTES } from '../full-disk.ts'
import type { FullDisk } from '../full-disk.ts'
import type { Change, Release, Releases, Result, State } from '../releases.ts'
import type { SlowReader } from '../slow-reader.ts'
import { isAboutSpoiledState } from '../spoiling.ts'
import type { MachineShadow } from './machine-shadow.ts'
import type { EmbeddedProfile, MachineProfile } from './profile.ts'
import { codeOfTrouble, PATH } from './trouble.ts'

type List = StateMachine<State, Change, Result>

export interface MachineLife {
  readonly process: SimProcess
  readonly profile: EmbeddedProfile
  readonly machine: MachineProfile
  readonly shadow: MachineShadow
  readonly releases: Releases
  readonly reader: SlowReader
  readonly prng: Prng
  readonly hasRottenSnapshot: boolean
  /** Counts one operation. Returns false if none is left. */
  readonly take: () => boolean
  /** Counts an event for the report. */
  readonly count: (what: string) => void
}

/** Works until no operation is left or the log fails. Resolves unless the process is killed. */
export async function runMachine(life: MachineLife): Promise<void> {
  const troubled = (error: unknown): void => void codeOfTrouble(error, life.process, life.profile)
  const notStored = (error: unknown): void =>
    isAboutSpoiledState(error) ? life.count('snapshots of a spoiled state') : troubled(error)
  // If the only snapshot since the first upgrade has rotted, commits wait for another one.
  const notCommitted = life.hasRottenSnapshot ? notStored : troubled
  const { releases } = life
  const opened = await deploy(life).catch(troubled)
  if (opened === undefined) return
  const { list, release } = opened
  life.shadow.opened(list.state.ids)
  releases.read(list)
  let closing: Promise<void> | null = null
  let reading: Promise<void> | null = null
  const read = async (): Promise<void> => {
    try {
      await life.reader.visit(list, () => sleep(life.process.io.clock, 1_100))
    } catch (error) {
      const isClosed = closing !== null && error instanceof LogError && error.code === 'CLOSED'
      if (!isClosed && !releases.explains(release, String(error))) troubled(error)
    }
    reading = null
  }
  /** It succeeds if the reader catches up meanwhile. */
  const erase = async (): Promise<void> => {
    const erasing = list.erase({ waitMs: life.prng.pick([0, 250]) }).then(
      () => life.count('erasures'),
      (error: unknown) => {
        const isClosed = closing !== null && error instanceof LogError && error.code === 'CLOSED'
        if (!isClosed && !String(error).includes('has not passed offsets')) notStored(error)
      },
    )
    await Promise.all([erasing, life.reader.isActive && (reading ??= read())])
  }
  const caller = async (): Promise<void> => {
    for (;;) {
      await sleep(life.process.io.clock, life.prng.float() * life.profile.thinkMs)
      if (closing !== null || list.log.failure !== null || !life.take()) return
      // The other callers may be in the middle of anything.
      if (life.prng.chance(release.version < releases.newest ? 0.1 : 0.015))
        closing = list.close().catch(troubled)
      else if (erases(life.process.world) && life.prng.chance(0.1)) await erase()
      else if (life.prng.chance(0.05)) await list.snapshot().catch(notStored)
      else if (list.version < release.version && life.prng.chance(0.1))
        await upgrade(life, list, release).catch(troubled)
      else if (life.reader.isActive && reading === null && life.prng.chance(0.1))
        await (reading = read())
      else await commit(life, list, '.'.repeat(life.prng.pick([0, 60, 400]))).catch(notCommitted)
    }
  }
  await Promise.all(Array.from({ length: life.machine.callers }, caller))
  await (closing ?? list.close().catch(troubled))
}

/** No other fault strikes meanwhile, so every call on the way back must succeed. */
export function runOnFullDisk(life: MachineLife, story: FullDisk): Promise<void> {
  const { volume } = life.process.machine
  return story.run<List>({
    async open(options) {
      const sizes = { segmentBytes: SEGMENT_BYTES, compression: 'uncompressed' }
      const list = await open(life, life.releases.forAnyLog(), { ...options, ...sizes })
      life.shadow.opened(list.state.ids)
      life.releases.read(list)
      return list
    },
    commit: (list, padding) => commit(life, list, padding),
    limit: (freeBytes) => void (volume.capacityBytes = volume.usedBytes + freeBytes),
    crashSoon: () => crashWithin(life, life.prng.pick([30, 200])),
  })
}

function crashWithin({ process, prng }: MachineLife, diskCalls: number): void {
  const effect = {
    kind: prng.pick(['kill', 'powerCut'] as const),
    when: prng.pick(['before', 'midway', 'after'] as const),
  }
  process.own({ die: process.machine.volume.inject({ nth: prng.int(1, diskCalls), effect }) })
}

/** Tries releases until the log takes one. */
async function deploy(life: MachineLife): Promise<{ list: List; release: Release }> {
  for (;;) {
    const release = life.releases.draw()
    try {
      return { list: await open(life, release), release }
    } catch (error) {
      if (!life.releases.explains(release, String(error))) throw error
      life.process.world.note(`program: version ${release.version} is refused`)
    }
  }
}

/** In a run with faults, half of the upgrades crash at one of their disk calls. */
async function upgrade(life: MachineLife, list: List, release: Release): Promise<void> {
  const { profile, releases, prng } = life
  if (profile.faults > 0 && prng.chance(0.5)) crashWithin(life, 30)
  releases.upgrading(release.version)
  try {
    await list.upgrade()
    releases.read(list, release.version)
  } catch (error) {
    if (!releases.explains(release, String(error))) throw error
  }
}

async function open(
  { process, profile, machine }: MachineLife,
  release: Release,
  overrides: object = {},
): Promise<List> {
  const { segmentBytes, flushMs, compression, journalBytes, blockingFlush } = profile
  const list = await openStateMachine(PATH, {
    segmentBytes,
    flushMs,
    compression,
    journalBytes,
    blockingFlush,
    ...release,
    snapshotBytes: machine.snapshotBytes,
    ...overrides,
    io: process.io,
    onEvent: ({ event }) => process.world.note(`program: ${event}`),
  })
  process.afterStep = () => (list.log as OpenedLog).checkInvariants()
  return list
}

async function commit(
  { shadow, releases }: MachineLife,
  list: List,
  padding: string,
): Promise<void> {
  const number = shadow.trying()
  try {
    const result = await list.commit({ id: number, padding })
    shadow.acknowledged(number, result.index)
    releases.compare(number, result)
  } catch (error) {
    if (error instanceof LogError && error.code !== 'FAILED') shadow.refused(number)
    throw error
  }
}

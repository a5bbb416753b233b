/** The other program of the embedded profile: several callers use one state machine. */
import type { Prng } from '../../src/base/index.ts'
import { openStateMachine } from '../../src/log/embedded/index.ts'
import type { StateMachine } from '../../src/log/embedded/index.ts'
import type { OpenedLog } from '../../src/log/embedded/log.ts'
import { sleep } from '../../src/io/index.ts'
import type { SimProcess } from '../index.ts'
import type { MachineShadow } from './machine-shadow.ts'
import type { EmbeddedProfile, MachineProfile } from './profile.ts'
import { codeOfTrouble, PATH } from './trouble.ts'

interface Change {
  readonly number: number
  readonly padding: string
}

/** The state lists the numbers of all changes. A commit resolves with the place of its own. */
type List = StateMachine<number[], Change, number>

export interface MachineLife {
  readonly process: SimProcess
  readonly profile: EmbeddedProfile
  readonly machine: MachineProfile
  readonly shadow: MachineShadow
  readonly prng: Prng
  /** Counts one operation. Returns false if none is left. */
  readonly take: () => boolean
}

/** Works until no operation is left or the log fails. Resolves unless the process is killed. */
export async function runMachine(life: MachineLife): Promise<void> {
  const troubled = (error: unknown): void => void codeOfTrouble(error, life.process, life.profile)
  const list = await open(life).catch(troubled)
  if (list === undefined) return
  life.shadow.opened(list.state)
  let closing: Promise<void> | null = null
  const caller = async (): Promise<void> => {
    for (;;) {
      await sleep(life.process.io.clock, life.prng.float() * life.profile.thinkMs)
      if (closing !== null || list.log.failure !== null || !life.take()) return
      // The other callers may be in the middle of anything.
      if (life.prng.chance(0.01)) closing = list.close().catch(troubled)
      else if (life.prng.chance(0.05)) await list.snapshot().catch(troubled)
      else await commit(life, list)
    }
  }
  await Promise.all(Array.from({ length: life.machine.callers }, caller))
  await (closing ?? list.close().catch(troubled))
}

async function open({ process, profile, machine }: MachineLife): Promise<List> {
  const { segmentBytes, flushMs, compression, journalBytes, blockingFlush } = profile
  const list = await openStateMachine(PATH, {
    segmentBytes,
    flushMs,
    compression,
    journalBytes,
    blockingFlush,
    initial: (): number[] => [],
    apply: (numbers, { number }: Change) => numbers.push(number) - 1,
    snapshotBytes: machine.snapshotBytes,
    io: process.io,
    onEvent: ({ event }) => process.world.note(`program: ${event}`),
  })
  process.afterStep = () => (list.log as OpenedLog).checkInvariants()
  return list
}

async function commit({ process, profile, shadow, prng }: MachineLife, list: List): Promise<void> {
  const number = shadow.trying()
  try {
    const index = await list.commit({ number, padding: '.'.repeat(prng.pick([0, 60, 400])) })
    shadow.acknowledged(number, index)
  } catch (error) {
    if (codeOfTrouble(error, process, profile) !== 'FAILED') shadow.refused(number)
  }
}

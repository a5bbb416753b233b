/** A second process, which follows the state machine with `readOnly` while its writer comes and goes. */
import { sleep } from '#foundation/io'
import type { Disk } from '#foundation/io'
import type { SimProcess } from '#foundation/simulated'
import { LogError, openStateMachine } from '#libraries/embedded-log'
import type { ReadOnlyStateMachine } from '#libraries/embedded-log'
import type { State } from '../releases.ts'
import { Violation } from '../violation.ts'
import type { MachineLife } from './machine-program.ts'
import type { FaultKind } from './profile.ts'
import { PATH } from './trouble.ts'

const WRITES = /^(write|make|rename|remove|lock|openDirect)/
/** The writer removes the records of a commit that has failed, and a failed fsync leaves none durable. */
const FAILS_COMMITS: readonly FaultKind[] = ['writeError', 'syncError', 'noSpace']

/** Runs until the process is killed. */
export async function runReadOnly(life: MachineLife): Promise<void> {
  const { process, profile, shadow, releases, prng } = life
  const io = { ...process.io, disk: diskThatOnlyReads(process) }
  const pause = () => sleep(io.clock, 5 + prng.float() * 10 * profile.thinkMs)
  const mayFailCommits =
    Boolean(life.machine.wayBack) || profile.faultKinds.some((kind) => FAILS_COMMITS.includes(kind))
  for (;;) {
    await pause()
    const release = releases.drawReadOnly(prng, { isUnconfirmed: mayFailCommits })
    let { known } = shadow
    let list: ReadOnlyStateMachine<State> | undefined
    try {
      const onEvent = ({ event }: { event: string }) => process.world.note(`read-only: ${event}`)
      list = await openStateMachine(PATH, { ...release, io, onEvent, readOnly: true })
      do {
        shadow.checkHas(list.state.ids, known)
        if (!mayFailCommits) shadow.shown(list.state.ids)
        releases.checkState(list)
        life.count('read-only states')
        await pause()
        known = shadow.known
        await list.sync()
      } while (prng.chance(0.9))
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      process.world.note(`read-only: ${error.code}: ${error.message}`)
      if (releases.explains(release, error.message)) continue
      // A writer that fails to create the log removes its folder again.
      if (`${error.code} ${error.message}`.includes('NOT_FOUND') && known.length === 0) continue
      // Until the writer has recovered the log, and when it has cut off what this one has seen.
      if (profile.faults > 0 && ['BUSY', 'CORRUPT', 'OUT_OF_RANGE'].includes(error.code)) continue
      if (error.code === 'FAILED' && profile.faultKinds.includes('syncError')) continue
      throw error
    } finally {
      await list?.close()
    }
  }
}

function diskThatOnlyReads({ io: { disk }, world }: SimProcess): Disk {
  return new Proxy(disk, {
    get(_, name: string) {
      const member: unknown = Reflect.get(disk, name)
      if (typeof member !== 'function') return member
      return (...args: unknown[]): unknown => {
        if (WRITES.test(name) || (name.startsWith('open') && args[1] !== 'read'))
          world.fail(new Violation('read-only', `it calls ${name} for ${String(args[0])}`))
        return member.apply(disk, args)
      }
    },
  })
}

/** What the loss of all disks would take now, as `highwater backup status` says it. */
import { useLive } from '../state/live.ts'
import { Loaded } from './text.tsx'

export function AllDisksLost() {
  return (
    <section>
      <h2>If all disks were lost now</h2>
      <Loaded live={useLive('allDisksLost', {})}>{({ sentence }) => <p>{sentence}</p>}</Loaded>
    </section>
  )
}

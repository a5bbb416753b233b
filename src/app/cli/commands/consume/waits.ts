/** Explains on stderr why `consume` is waiting, when it has printed no record. */
import { partitionName, someOf } from '#foundation/base'
import type { Wait } from '#client/consumer'

/** Returns an `onWait` that says each cause once, so that a slow topic does not fill the terminal. */
export function waitTeller(say: (message: string) => void): (waits: readonly Wait[]) => void {
  const told = new Set<Wait['cause']>()
  return (waits) => {
    for (const [cause, alike] of Map.groupBy(waits, (it) => it.cause)) {
      if (!told.has(cause)) say(`waiting for ${awaited(cause, alike)}`)
      told.add(cause)
    }
  }
}

function awaited(cause: Wait['cause'], waits: readonly Wait[]): string {
  const places = someOf(waits.map((it) => `${partitionName(it)} at offset ${it.position}`))
  switch (cause) {
    case 'no leader':
      return `a leader that answers: ${places}`
    case 'open transaction':
      return `an open transaction to end: ${places}. --isolation read_uncommitted reads on`
    case 'end of log':
      return waits.some(({ to }) => to !== null)
        ? `the rest of the range: the log ends in ${places}. --exit stops there`
        : `new records in ${someOf([...new Set(waits.map(({ topic }) => topic))])}; Ctrl-C ends`
  }
}

/** The replicated logs whose state machines have stopped, the stores that need a look, and how many were not looked at. */
import { Mark, Unknown } from '../parts/text.tsx'
import { count, number } from '../state/format.ts'
import type { useLive } from '../state/live.ts'
import { href } from '../state/route.ts'
import { troublesOf } from '../state/stores.ts'

export function StoppedLogs({ value, error }: ReturnType<typeof useLive<'stoppedLogs'>>) {
  if (error) return <Unknown reasons={[`The replicated logs are not checked: ${error}`]} />
  if (value === undefined) return null
  return (
    <>
      {value.rows.map(({ log, stop }) => (
        <p key={log}>
          <Mark tone="bad">
            The state machine of log {log} has stopped at offset {number(stop && stop.offset)}.
          </Mark>{' '}
          <a href={href('log', { log })}>See why</a>
        </p>
      ))}
      {value.stores.map(({ log, store }) => (
        <p key={log}>
          <Mark tone="warn">
            Store <a href={href('log', { log })}>{log}</a> needs a look (
            {store && troublesOf(store).join('; ')}).
          </Mark>
        </p>
      ))}
      {value.unchecked > 0 && (
        <p class="soft">
          {count(value.unchecked, 'replicated log is', 'replicated logs are')} not checked here.{' '}
          <a href={href('logs')}>All logs</a>
        </p>
      )}
    </>
  )
}

/** Shows whether topics can be read and written. */
import type { PartitionService, Service } from '../state/contract.ts'
import { useLive } from '../state/live.ts'
import { isStopped, readerSentences, serviceSentence, serviceText } from '../state/service.ts'
import { Mark } from './text.tsx'
import type { Tone } from './text.tsx'

const NONE: Service = {
  offline: 0,
  endUnknown: 0,
  readOnly: 0,
  writesUnknown: 0,
  underReplicated: 0,
  whole: 0,
}

export function serviceTone(service: Service): Tone {
  if (isStopped(service)) return 'bad'
  return service.writesUnknown + service.underReplicated > 0 ? 'warn' : 'calm'
}

export function ServiceMark({ service: given }: { service: Service | PartitionService }) {
  const service = typeof given === 'string' ? { ...NONE, [given]: 1 } : given
  return (
    <span class={serviceTone(service) === 'calm' ? 'word' : undefined}>
      <Mark tone={serviceTone(service)}>{serviceText(service)}</Mark>
    </span>
  )
}

/** Above a page that rests on these topics. Empty while they have all their replicas. */
export function ServiceNote({ topics }: { topics: string[] }) {
  const { value } = useLive('service', { topics })
  const outage = useLive('outage', {}).value
  if (value === undefined || serviceTone(value) === 'calm') return null
  return (
    <p role="status">
      <Mark tone={serviceTone(value)}>{serviceSentence(value)}</Mark>{' '}
      {outage && readerSentences(outage, value.endUnknown > 0).join(' ')}
    </p>
  )
}

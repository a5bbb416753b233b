/** Says in words whether partitions can be read and written. */
import type { Outage, Service } from './contract.ts'
import { count, number } from './format.ts'

export function isStopped({ offline, endUnknown, readOnly }: Service): boolean {
  return offline + endUnknown + readOnly > 0
}

/** For a row of a list. */
export function serviceText(service: Service): string {
  const { offline, endUnknown, readOnly, writesUnknown, underReplicated, whole } = service
  const total = offline + endUnknown + readOnly + writesUnknown + underReplicated + whole
  const share = (part: number, text: string) =>
    part > 0 &&
    (part === total ? text : `${text} in ${number(part)} of ${number(total)} partitions`)
  const faults = [
    share(offline, 'no reads or writes'),
    share(endUnknown, 'read only, end unknown'),
    share(readOnly, 'read only'),
    share(writesUnknown, 'can be read, writes unknown'),
  ].filter(Boolean)
  if (faults.length > 0) return faults.join('; ')
  return underReplicated > 0 ? `works, but ${share(underReplicated, 'lacks a replica')}` : 'in sync'
}

/** For a page. Empty while all partitions have all their replicas. */
export function serviceSentence(service: Service): string {
  const { offline, endUnknown, readOnly, writesUnknown, underReplicated, whole } = service
  const working = underReplicated + whole
  const total = offline + endUnknown + readOnly + writesUnknown + working
  if (whole === total) return ''
  const say = (part: number, text: string) => {
    if (part === total) return `${total === 1 ? 'Its partition' : 'Every partition'} ${text}.`
    return part > 0 && `${count(part, 'partition')} ${text}.`
  }
  return [
    say(offline, 'can be neither read nor written'),
    say(
      endUnknown,
      'can be read only from the start or a known offset, and not written with acks=all',
    ),
    say(readOnly, 'can be read, but not written with acks=all'),
    say(writesUnknown, 'can be read, and writes depend on a setting that you may not see'),
    say(working, 'can be read and written'),
    underReplicated > 0 && `A replica is missing in ${count(underReplicated, 'partition')}.`,
  ]
    .filter(Boolean)
    .join(' ')
}

/** For the whole cluster. */
export function outageSentences(outage: Outage): string[] {
  const { offline, endUnknown, readOnly, unknown, working } = outage
  const named = ({ rows, total }: Outage['offline'], text: string) => {
    const more = total > rows.length ? ` and ${number(total - rows.length)} more` : ''
    return total === 0 ? [] : `${text}: ${rows.join(', ')}${more}.`
  }
  const faults = [
    named(offline, 'Neither reads nor writes, in some or all partitions'),
    named(
      endUnknown,
      'No writes with acks=all, and reads only from the start or a known offset, in some or all partitions',
    ),
    named(readOnly, 'No writes with acks=all, in some or all partitions'),
    named(unknown, 'Whether writes work depends on a setting that you may not see'),
  ].flat()
  const rest = faults.length === 0 ? 'Every topic' : working > 0 && count(working, 'other topic')
  return [
    ...faults,
    ...(rest ? [`${rest} can be read and written.`] : []),
    ...readerSentences(outage, endUnknown.total > 0),
    ...(outage.lacksController ? [NO_CHANGES] : []),
  ]
}

const NO_CHANGES =
  'Topics, settings and permissions cannot be changed until a majority of the controllers is running.'

/** Which readers an outage stops, although the partitions have leaders. */
export function readerSentences({ stoppedGroups }: Outage, isEndUnknown: boolean): string[] {
  return [
    isEndUnknown &&
      'This console and highwater consume still read the committed records, but other consumers get nothing if they begin at the end or at a time.',
    stoppedGroups === 'all' && 'No consumer group can start or commit.',
    stoppedGroups === 'some' && 'Consumer groups may be unable to start or commit.',
  ].filter((it) => it !== false)
}

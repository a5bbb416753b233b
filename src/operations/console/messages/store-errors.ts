/**
 * Lists the errors of a store's outboxes and inboxes for the page, each with the commands that an
 * operator can run to get past it.
 */
import { commandLine } from '#client/groups'
import type { Wait } from '#libraries/store/description'
import type { StoreErrorView } from '../contract/index.ts'

type Remedies = StoreErrorView['remedies']

/** An inbox has one error for each partition that fails. */
export function errorsOf(store: string, wait: Wait): StoreErrorView[] {
  const { kind, name, error, partitionErrors = [] } = wait
  if (error === null) return []
  const errors = partitionErrors.map(({ partition, offset, message, sinceMs, obstacle }) => {
    const seek = (to: string | number, ...options: string[]): string =>
      storeCommand('seek', [store, name], ['--partition', partition, '--to', to, ...options])
    let remedies: Remedies = []
    if (obstacle === 'deleted')
      remedies = [{ purpose: 'To go on at the oldest record that is left', command: seek('start') }]
    else if (obstacle === 'recreated') {
      const position = wait.positions?.find((it) => it.partition === partition)?.offset ?? 0
      remedies = [
        { purpose: "If the topic's records are new", command: seek('start', '--ids', 'same') },
        { purpose: 'If the topic was restored', command: seek(position) },
      ]
    } else if (offset !== null)
      remedies = [{ purpose: 'To give up this record', command: seek(offset + 1) }]
    const record = offset === null || obstacle ? null : { topic: name, partition, offset }
    return { kind, name, partition, sinceMs, message, record, remedies }
  })
  if (errors.some(({ message }) => message === error.message)) return errors
  const { id, message, sinceMs } = error
  const remedies = id
    ? [{ purpose: 'To give up this message', command: storeCommand('discard', [store, name, id]) }]
    : []
  const text = id ? `Message ${id}: ${message}` : message
  return [
    { kind, name, partition: null, sinceMs, message: text, record: null, remedies },
    ...errors,
  ]
}

function storeCommand(
  name: string,
  subjects: readonly string[],
  options: ReadonlyArray<string | number> = [],
): string {
  const looksLikeOption = subjects.some((it) => it.startsWith('-'))
  const words = looksLikeOption ? [...options, '--', ...subjects] : [...subjects, ...options]
  return commandLine(`store ${name}`, null, words)
}

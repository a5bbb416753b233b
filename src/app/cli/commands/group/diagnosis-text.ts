/** Prints why a group lags. It goes to stderr, because scripts read the tables. */
import { isoTime, partitionName } from '#foundation/base'
import type { PartitionLag } from '#client/admin'
import { readCommand } from '#client/groups'
import type { Diagnosis } from '#client/groups'
import type { ClusterOptions } from '../../command-kit.ts'
import { oneLine, printErr } from '../../output.ts'

/** The options with which the user has selected the cluster, so that a copied command does too. */
export function connectionOf({
  bootstrap,
  context,
  data,
  commandConfig,
}: ClusterOptions): string[] {
  const given = {
    '-b': bootstrap,
    '--context': context,
    '--data': data,
    '--command-config': commandConfig,
  }
  return Object.entries(given).flatMap(([name, value]) =>
    value === undefined ? [] : [name, value],
  )
}

interface Described {
  readonly partitions: readonly PartitionLag[]
  readonly diagnosis: Diagnosis
}

/** Prints nothing about a group that has read everything. */
export function noteDiagnosis(
  { partitions, diagnosis }: Described,
  options: ClusterOptions & { readonly watch?: true },
): void {
  const { sentence, findings, needsLongerLook } = diagnosis
  if (findings.length === 0 && !needsLongerLook) return
  const lines = ['', sentence]
  for (const [
    index,
    { reason, isSettled, advice, commands = [], transaction },
  ] of findings.entries()) {
    if (!isSettled) lines.push(`At this moment, ${reason}.`)
    else if (index > 0) lines.push(`Also, ${reason}.`)
    if (transaction?.sinceMs)
      lines.push(`  It has been open since ${isoTime(transaction.sinceMs)}.`)
    if (advice !== '') lines.push(`  ${advice}`)
    lines.push(...commands.map((command) => `    ${command}`))
  }
  if (needsLongerLook && !options.watch)
    lines.push('One look cannot tell what lasts, stands still or is too slow: add --watch.')
  const namesRecord = findings.some(({ cause, place }) => place && cause !== 'open-transaction')
  const isHarmless = ['only-markers', 'delayed-jobs', 'outbox-mark'].includes(
    findings[0]?.cause ?? '',
  )
  if (!namesRecord && !isHarmless) lines.push(...nextRecordOf(partitions, connectionOf(options)))
  printErr(`${lines.map(oneLine).join('\n')}\n`)
}

/** How to read the record at which the group stands where it is furthest behind. */
function nextRecordOf(
  partitions: readonly PartitionLag[],
  connection: readonly string[],
): string[] {
  const [worst] = partitions.toSorted((a, b) => (b.lag ?? 0) - (a.lag ?? 0))
  if (worst === undefined || (worst.lag ?? 0) <= 0) return []
  const offset = Math.max(worst.committed ?? 0, worst.start ?? 0)
  const command = readCommand({ ...worst, offset }, connection)
  return [`To read its next record in ${partitionName(worst)}:`, `    ${command}`]
}

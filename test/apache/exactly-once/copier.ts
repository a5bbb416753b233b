/** TransactionalMessageCopier copies a topic in transactions, and aborts a third of them. */
import { expect } from '../../clients/records.ts'
import type { Child } from '../../harness/processes.ts'
import type { Cluster } from '../cluster/nodes.ts'
import type { Tools } from '../tools/tools.ts'
import { expectExactly, growth, killEachNode } from './common.ts'

/** So many that the copier is still busy after the last fault. */
const RECORDS = 100_000
const SMALL_TRANSACTION = 2
const LARGE_TRANSACTION = 10_000

export function checkCopier(tools: Tools, cluster: Cluster): Promise<string> {
  return copyDuring(tools, (progress) => killEachNode(tools, cluster, progress))
}

export async function checkUpgrade(tools: Tools, cluster: Cluster): Promise<string> {
  await tools.run('features', ['downgrade', '--feature', 'transaction.version=0'])
  return copyDuring(tools, async (progress) => {
    await killEachNode(tools, cluster, progress)
    for (const level of [1, 2]) {
      await tools.run('features', ['upgrade', '--feature', `transaction.version=${level}`])
      await killEachNode(tools, cluster, progress)
    }
  })
}

/**
 * Copies in small transactions while `faults` runs. Then kills the copier, lets a successor copy
 * the rest, and checks that the copy equals the original. Returns a note.
 */
export async function copyDuring(
  tools: Tools,
  faults: (progress: () => Promise<void>) => Promise<void>,
): Promise<string> {
  const values = Array.from({ length: RECORDS }, (_, index) => String(index))
  await tools.createTopic('original')
  await tools.createTopic('copy')
  await tools.produce(
    'original',
    values.map((value) => `:${value}`),
  )
  const first = startCopier(tools, SMALL_TRANSACTION)
  let commits = 0
  try {
    await faults(() => growth('commits of the copier', 5, () => commitsOf(first)))
    commits = commitsOf(first)
  } finally {
    first.kill('SIGKILL')
  }
  const successor = startCopier(tools, LARGE_TRANSACTION)
  expect(`the successor copies the rest`, (await successor.ended).code === 0, successor.lastWords())
  await expectExactly(tools, 'copy', values)
  return `${commits} transactions committed during the faults`
}

function startCopier(tools: Tools, transactionSize: number): Child {
  const args = [
    '--input-topic original --input-partition 0 --output-topic copy',
    '--consumer-group copier --group-mode --use-group-metadata',
    `--transactional-id copier --transaction-size ${transactionSize} --enable-random-aborts`,
  ]
  return tools.start('copier', args.join(' ').split(' '))
}

function commitsOf(copier: Child): number {
  if (!copier.running) throw new Error(`the copier ${copier.lastWords()}`)
  const reports = [...copier.stdout.slice(-1000).matchAll(/"totalProcessed":(\d+),/g)]
  return Math.floor(Number(reports.at(-1)?.[1] ?? 0) / SMALL_TRANSACTION)
}

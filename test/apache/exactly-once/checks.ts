/** Transactions and compaction, judged by Apache Kafka's programs. */
import type { Settings } from '../../harness/broker.ts'
import type { Suite } from '../../harness/suite.ts'
import { eagerCleaning, fewCoordinators, withoutVerification } from '../../harness/transactions.ts'
import type { Cluster } from '../cluster/nodes.ts'
import type { MortalBroker } from '../directory/dump.ts'
import type { ToolHost } from '../tools/tool-host.ts'
import { Tools } from '../tools/tools.ts'
import { checkTransactionsCommand } from './command.ts'
import { checkCompactionTester } from './compaction.ts'
import { checkConnect } from './connect.ts'
import { checkCopier, checkUpgrade } from './copier.ts'
import { checkHandover } from './handover.ts'
import { checkMixedCluster } from './mixed.ts'
import { checkStreams } from './streams.ts'

const CLUSTER = { ...eagerCleaning, ...fewCoordinators }
const SHORT_CHECK_MS = 300_000
const LONG_CHECK_MS = 900_000

export interface ExactlyOnceOptions {
  /** Also runs the checks that take minutes or depend on the machine's speed. */
  readonly isLong: boolean
  readonly newBroker: (settings: Settings) => Promise<MortalBroker>
  readonly newCluster: (settings: Settings) => Promise<Cluster>
}

/** Each check has its own brokers, so `--only` can choose any of them. */
export async function exactlyOnceChecks(
  suite: Suite,
  host: ToolHost,
  { isLong, newBroker, newCluster }: ExactlyOnceOptions,
): Promise<void> {
  const check = (name: string, body: () => Promise<string | void>) => {
    const noted = async (): Promise<void> => {
      const note = await body()
      if (typeof note === 'string') suite.note(note)
    }
    return suite.check(name, noted, isLong ? LONG_CHECK_MS : SHORT_CHECK_MS)
  }
  const onBroker = (name: string, settings: Settings, body: Body<MortalBroker>) =>
    check(name, async () => whileRunning(await newBroker(settings), host, body))
  const onCluster = (name: string, body: Body<Cluster>) =>
    check(name, async () => whileRunning(await newCluster(CLUSTER), host, body))

  await onBroker('TransactionsCommand: all verbs', withoutVerification, checkTransactionsCommand)
  await onCluster('TransactionalMessageCopier under kill -9 of each node', checkCopier)
  await check('handover of a directory with open transactions and cleaned logs', () =>
    checkHandover(host),
  )
  if (!isLong) return
  const smallSegments = { ...eagerCleaning, 'log.segment.bytes': '1048576' }
  await onBroker('LogCompactionTester', smallSegments, checkCompactionTester)
  await onCluster('upgrade of transaction.version under load and kills', checkUpgrade)
  await onCluster('StreamsSmokeTest with exactly_once_v2 under kills', checkStreams)
  await onCluster('Connect with an exactly-once source under kills', checkConnect)
  await check('mixed cluster during transactions and cleaning', () => checkMixedCluster(host))
}

/** A check on running brokers. It may return a note for the output. */
type Body<Brokers> = (tools: Tools, brokers: Brokers) => Promise<string | void>

async function whileRunning<Brokers extends Cluster | MortalBroker>(
  brokers: Brokers,
  host: ToolHost,
  body: Body<Brokers>,
): Promise<string | void> {
  await brokers.start()
  try {
    return await body(new Tools(brokers.bootstrap, host), brokers)
  } finally {
    await brokers.stop()
  }
}

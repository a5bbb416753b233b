/** `highwater doctor`: checks the whole cluster, and prints each risk with evidence and advice. */

import { Option } from 'commander'
import type { Command } from 'commander'
import type { ClusterClient } from '#client'
import { COMMIT_INTERVAL_MS } from '#client/groups'
import {
  allDisksLost,
  diagnose,
  gatherCluster,
  gatherStalls,
  measureBackup,
} from '#operations/doctor'
import {
  durationArgument,
  examples,
  failPartly,
  httpOption,
  note,
  printJson,
  printText,
  runCommand,
  withCommon,
} from '../command-kit.ts'
import type { CommonOptions, HttpOptions } from '../command-kit.ts'
import { allDisksLostText, findingText, indented } from '../text/findings.ts'

type DoctorOptions = CommonOptions & HttpOptions & { readonly commitInterval?: number }

const NOTICE_AFTER_MS = 2_000

export function register(program: Command): void {
  withCommon(
    program
      .command('doctor')
      .description(
        'Look at the whole cluster and say what is risky, with the evidence and what to do; exit with 1 if anything is worse than a note',
      ),
  )
    .addOption(httpOption())
    .addOption(
      new Option(
        '--commit-interval <duration>',
        'how often consumers commit; a group that is behind and does not move is watched for three intervals or more (default: 5s)',
      ).argParser(durationArgument),
    )
    .addHelpText(
      'after',
      '\nIt works with any Kafka cluster, and says what it could not find out. Nothing is changed.\n',
    )
    .addHelpText(
      'after',
      examples(
        'highwater doctor',
        'highwater doctor --bootstrap broker-1:9092 --http broker-1:9644,broker-2:9644,broker-3:9644',
        'highwater doctor --format json | jq -r \'.findings[] | select(.severity == "critical") | .problem\'',
      ),
    )
    .action((options: DoctorOptions) => runCommand(options, (client) => examine(client, options)))
}

async function examine(client: ClusterClient, options: DoctorOptions): Promise<void> {
  const { http = null, format, commitInterval = COMMIT_INTERVAL_MS } = options
  const cluster = await gatherCluster(client, http)
  const notice = client.io.clock.after(NOTICE_AFTER_MS, () => {
    if (process.stderr.isTTY) note('watching the groups that are behind, until they move')
  })
  const facts = await gatherStalls(client, cluster, commitInterval).finally(() => notice.cancel())
  const findings = diagnose(facts)
  const { unknown, brokers, topics } = facts
  const { backup, unarchived } = await measureBackup(client, facts.nodes, null)
  const loss = allDisksLost(backup, unarchived)
  if (findings.some(({ severity }) => severity !== 'note')) failPartly()
  if (format === 'json') return printJson({ findings, unknown, allDisksLost: loss })
  const isFine = findings.length === 0
  printText(
    `Looked at ${brokers.length} brokers and ${topics.length} topics: ${isFine ? 'nothing risky was found' : `${findings.length} findings`}`,
  )
  for (const finding of findings) printText(findingText(finding))
  printText(`\n${allDisksLostText(loss)}`)
  if (unknown.length > 0) printText(['', 'Not known:', ...unknown.map(indented)].join('\n'))
}

import type { Command } from 'commander'
import type { ClusterClient } from '#client'
import { describeTopics, listBrokers } from '#client/admin'
import { findHttpNodes } from '#client/http'
import { flushNodes } from '#operations/doctor'
import { collect } from '../../collect.ts'
import {
  examples,
  failPartly,
  httpOption,
  note,
  printJson,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions, HttpOptions } from '../../command-kit.ts'

interface FlushOptions extends CommonOptions, HttpOptions {
  readonly topic?: readonly string[]
}

export function register(cluster: Command): void {
  withCommon(
    cluster
      .command('flush')
      .description(
        'Put all records that are only in the page cache on disk now; exit with 1 if a broker did not',
      ),
  )
    .option('-t, --topic <name>', 'only this one; may be repeated', collect)
    .addOption(httpOption())
    .addHelpText(
      'after',
      '\nA broker accepts this only with http.listener on loopback and console.access=full, the defaults.\nBeyond loopback it needs an authorizer, and a user with ALTER on the cluster.\n',
    )
    .addHelpText(
      'after',
      examples('highwater cluster flush', 'highwater cluster flush --topic orders'),
    )
    .action((options: FlushOptions) => runCommand(options, (client) => flush(client, options)))
}

async function flush(client: ClusterClient, options: FlushOptions): Promise<void> {
  const { topic: topics = null, http = null, format } = options
  // This throws for a misspelled topic, which must not look flushed.
  if (topics !== null) await describeTopics(client, topics)
  const { clusterId } = await client.metadata([])
  const nodes = await findHttpNodes(client, clusterId, await listBrokers(client), http)
  const { flushed, missing } = await flushNodes(client.io, nodes, topics, client.timeoutMs)
  if (missing.size > 0) failPartly()
  if (format === 'json') {
    return printJson({ flushed: Object.fromEntries(flushed), missing: Object.fromEntries(missing) })
  }
  for (const [id, records] of [...flushed].sort(([a], [b]) => a - b)) {
    printText(`Broker ${id} flushed ${records} records`)
  }
  for (const [id, why] of missing) note(`broker ${id} did not flush: ${why}`)
}

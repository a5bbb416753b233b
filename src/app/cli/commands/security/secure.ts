/** `highwater secure`: creates the files of a secured cluster, and adds or renews certificates. */

import { randomBytes } from 'node:crypto'
import { join, resolve } from 'node:path'
import { Option } from 'commander'
import type { Command } from 'commander'
import { randomUuid } from '#foundation/base'
import { collect } from '../../collect.ts'
import {
  countArgument,
  examples,
  printJson,
  printText,
  tellingFailure,
  withFormat,
} from '../../command-kit.ts'
import type { FormatOptions } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { instructions } from '../../secure/instructions.ts'
import type { IssueOptions } from '../../secure/issue.ts'
import { planSecureCluster } from '../../secure/plan.ts'
import type { SecureOptions } from '../../secure/plan.ts'

interface Options extends SecureOptions, IssueOptions, FormatOptions {
  readonly init?: string
  readonly issue?: string
}

const ONLY_FOR_INIT = [
  'init',
  'nodes',
  'hosts',
  'kafkaPort',
  'sslPort',
  'controllerPort',
  'httpPort',
]

export function register(program: Command): void {
  const positive = countArgument(1)
  withFormat(program.command('secure'))
    .description('Make the files of a secured cluster, or add and renew its certificates')
    .option('--init <directory>', 'a new or empty directory for the CA and all other files')
    .addOption(
      new Option(
        '--issue <directory>',
        'instead: add or renew certificates in a directory of --init',
      ).conflicts(ONLY_FOR_INIT),
    )
    .option('--nodes <count>', 'so many nodes on this machine, on consecutive ports', positive, 3)
    .addOption(
      new Option('--hosts <host,...>', "instead: each node's DNS name or IP address").conflicts(
        'nodes',
      ),
    )
    .option('--client <name>', 'a client certificate for User:CN=<name>; may be repeated', collect)
    .addOption(
      new Option('--node <id>', "with --issue: renew this node's certificate; may be repeated")
        .argParser(collect)
        .conflicts('init'),
    )
    .option('--days <count>', 'how long node and client certificates are valid', positive, 365)
    .option('--kafka-port <port>', 'for clients with a password', positive, 9092)
    .option('--ssl-port <port>', 'for brokers, and clients with a certificate', positive, 9292)
    .option('--controller-port <port>', 'for the controllers', positive, 9192)
    .option('--http-port <port>', 'for metrics and the console, on loopback', positive, 9644)
    .addHelpText(
      'after',
      examples(
        'highwater secure --init secure   # three nodes on this machine',
        'highwater secure --init /srv/highwater --hosts kafka-1,kafka-2,kafka-3 --client billing',
        'highwater secure --issue secure --client shipping   # add or renew a client certificate',
        'highwater secure --issue secure --node 1 --node 2 --node 3',
      ),
    )
    .action((options: Options) => tellingFailure(options, () => secure(options)))
}

async function secure(options: Options): Promise<void> {
  if (options.init !== undefined) return init(resolve(options.init), options)
  if (options.issue !== undefined) return issueIn(resolve(options.issue), options)
  throw new UsageError('Cannot run secure: wanted --init <directory> or --issue <directory>')
}

async function init(directory: string, options: Options): Promise<void> {
  const plan = planSecureCluster(directory, options)
  // Help and shell completion load this module too, and do not need the certificate library.
  const { checkUnused, makeFiles, writeFiles } = await import('../../secure/files.ts')
  checkUnused(directory)
  const clusterId = randomUuid(randomBytes)
  const text = instructions(plan, clusterId)
  const files = await makeFiles(plan, clusterId)
  files.set('README.txt', text)
  await writeFiles(directory, files)
  if (options.format === 'text') printText(text)
  else printJson({ directory, clusterId, nodes: plan.nodes, files: [...files.keys()] })
}

async function issueIn(directory: string, options: Options): Promise<void> {
  const { issue } = await import('../../secure/issue.ts')
  const certificates = await issue(directory, options)
  if (options.format !== 'text') return printJson({ directory, certificates })
  for (const { principal, file, validUntil } of certificates) {
    printText(`Wrote ${join(directory, file)} for ${principal}, valid until ${validUntil}`)
  }
}

import { randomBytes } from 'node:crypto'
import { resolve } from 'node:path'
import { Option } from 'commander'
import type { Command } from 'commander'
import { randomUuid } from '../../../base/index.ts'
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
import { instructions } from '../../secure/instructions.ts'
import { planSecureCluster } from '../../secure/plan.ts'
import type { SecureOptions } from '../../secure/plan.ts'

interface Options extends SecureOptions, FormatOptions {
  readonly init: string
}

export function register(program: Command): void {
  const positive = countArgument(1)
  withFormat(program.command('secure'))
    .description(
      'Make a CA, certificates, an admin user and the configuration of a secured cluster',
    )
    .requiredOption('--init <directory>', 'a new or empty directory for the files')
    .option('--nodes <count>', 'so many nodes on this machine, on consecutive ports', positive, 3)
    .addOption(
      new Option('--hosts <host,...>', "instead: each node's DNS name or IP address").conflicts(
        'nodes',
      ),
    )
    .option('--client <name>', 'a client certificate for User:CN=<name>; may be repeated', collect)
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
      ),
    )
    .action((options: Options) => tellingFailure(options, () => init(options)))
}

async function init(options: Options): Promise<void> {
  const directory = resolve(options.init)
  const plan = planSecureCluster(directory, options)
  // Help and shell completion load this module too, and do not need the certificate library.
  const { checkUnused, makeFiles, writeFiles } = await import('../../secure/files.ts')
  checkUnused(directory)
  const clusterId = randomUuid(randomBytes)
  const text = instructions(plan, clusterId)
  const files = await makeFiles(plan, clusterId)
  files.set('README.txt', text)
  writeFiles(directory, files)
  if (options.format === 'text') printText(text)
  else printJson({ directory, clusterId, nodes: plan.nodes, files: [...files.keys()] })
}

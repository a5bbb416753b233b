/** `highwater format`: prepares the log dirs of a node, with the flags of `kafka-storage`. */

import { readFileSync } from 'node:fs'
import type { Command } from 'commander'
import { decodeSecretText } from '#foundation/base/text-files'
import { nodeIo } from '#foundation/io'
import type { Io } from '#foundation/io'
import { metadataRecord, metadataVersionName } from '#kafka/metadata'
import type { MetadataRecord } from '#kafka/metadata'
import { readScramArgument, SCRAM_SINCE } from '#kafka/security/sasl'
import { formatDirectories, planFormat } from '#broker/quorum'
import { checkDataPlace, fromCommandLine, readFormatNode, withProvidedValues } from '#app/node'
import { collect } from '../collect.ts'
import { examples, printJson, printText, tellingFailure, withFormat } from '../command-kit.ts'
import type { FormatOptions } from '../command-kit.ts'
import { UsageError } from '../failure.ts'
import { nodeSources } from '../node-sources.ts'
import { printErr } from '../output.ts'

interface Options extends FormatOptions {
  readonly config?: string
  readonly set?: readonly string[]
  readonly clusterId?: string
  readonly standalone?: boolean
  /** Commander's name for `--no-initial-controllers` and `--initial-controllers` together. */
  readonly initialControllers?: string | boolean
  readonly ignoreFormatted?: boolean
  readonly releaseVersion?: string
  readonly addScram?: readonly string[]
  readonly addScramFile?: readonly string[]
  readonly feature?: readonly string[]
}

export function register(program: Command): void {
  withFormat(program.command('format'))
    .description(
      "Prepare the log directories of a cluster's node, once, with kafka-storage's flags",
    )
    .option('-c, --config <file>', 'the server.properties of the node; the environment is read too')
    .option('--set <key=value>', 'one configuration key, as for start; may be repeated', collect)
    .option(
      '-t, --cluster-id <id>',
      "the same for all nodes: 'highwater cluster id' (default: $CLUSTER_ID)",
    )
    .option('-s, --standalone', 'this controller is the only voter, for now')
    .option('-I, --initial-controllers <id@host:port:dirId,...>', 'the first voters')
    .option('-N, --no-initial-controllers', 'this controller joins voters that exist already')
    .option('-g, --ignore-formatted', 'leave directories alone that are formatted already')
    .option('-r, --release-version <version>', 'the levels of that release, such as 4.3')
    .option('-f, --feature <name=level>', 'one level; may be repeated', collect)
    .option(
      '-S, --add-scram <credential>',
      "a first user: 'SCRAM-SHA-256=[name=USER,password=PASSWORD]'; may be repeated",
      collect,
    )
    .option('--add-scram-file <file>', 'the same from a file, one user per line', collect)
    .addHelpText(
      'after',
      examples(
        'highwater format -t $(highwater cluster id) -c server.properties --standalone',
        'highwater format -t $ID -c server.properties --no-initial-controllers   # brokers too: no flag',
        'highwater format -t $ID   # configured by KAFKA_* variables',
      ),
    )
    .action((options: Options) => tellingFailure(options, () => format(options)))
}

async function format(options: Options): Promise<void> {
  const { initialControllers, config, set = [] } = options
  const sources = nodeSources(config, fromCommandLine(set))
  const clusterId = options.clusterId ?? sources.find((source) => source.clusterId)?.clusterId
  if (clusterId === undefined) {
    throw new UsageError(
      "Cannot format without --cluster-id or CLUSTER_ID: 'highwater cluster id' makes one",
    )
  }
  const io = nodeIo()
  const node = readFormatNode(withProvidedValues(sources, io))
  if (node.standsAlone && initialControllers !== undefined) {
    throw new UsageError(
      'Cannot format a node of a cluster without process.roles: give its configuration by --config, --set or the environment',
    )
  }
  const plan = planFormat(node, {
    clusterId,
    standalone: options.standalone === true || node.standsAlone,
    noInitialControllers: initialControllers === false,
    initialControllers: typeof initialControllers === 'string' ? initialControllers : null,
    ignoreFormatted: options.ignoreFormatted === true,
    releaseVersion: options.releaseVersion ?? null,
    features: options.feature ?? [],
  })
  if (typeof plan === 'string') throw new UsageError(plan)
  const level = plan.features?.get('metadata.version') ?? 0
  const users = [...(options.addScram ?? []), ...(options.addScramFile ?? []).flatMap(readUsers)]
  const records = await Promise.all(users.map((it) => scramRecord(it, level, io)))
  const dirs = [...new Set([...node.dirs, node.metadataLogDir])]
  for (const warning of checkDataPlace(io.disk, dirs, sources)) printErr(`warning: ${warning}\n`)
  const directories = await formatDirectories(io, { ...plan, records })
  if (options.format === 'json') return printJson({ clusterId, nodeId: plan.nodeId, directories })
  const version = metadataVersionName(level)
  for (const { path, directoryId, isNew } of directories) {
    const text = isNew
      ? `Formatted ${path} for node ${plan.nodeId}, directory ${directoryId}, metadata.version ${version}`
      : `Left ${path} as it is: formatted already, directory ${directoryId ?? 'without an id, which it gets at its first start'}`
    printText(text)
  }
}

/** A file keeps the passwords out of the process list and the shell's history. */
function readUsers(path: string): string[] {
  const lines = decodeSecretText(readFileSync(path))
    .split(/[\r\n]/)
    .filter((line) => !/^\s*(#|$)/.test(line))
  if (lines.length === 0) throw new UsageError(`Cannot use --add-scram-file ${path}: it is empty`)
  return lines
}

async function scramRecord(text: string, metadataVersion: number, io: Io): Promise<MetadataRecord> {
  if (metadataVersion < SCRAM_SINCE)
    throw new UsageError('Cannot use --add-scram: it needs metadata.version 3.5-IV2 or later')
  const credential = await readScramArgument(text, io)
  if (typeof credential === 'string') throw new UsageError(`Cannot read --add-scram: ${credential}`)
  return metadataRecord('userScramCredential', credential)
}

/** `highwater test-cluster`: starts a cluster in memory, and runs a command against it. */

import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Command } from 'commander'
import { fromCommandLine } from '#app/node'
import { startCluster, TestClusterError } from '#app/testing'
import type { ClusterOptions, TopicOptions } from '#app/testing'
import { collect } from '../collect.ts'
import { examples } from '../command-kit.ts'
import { UsageError } from '../failure.ts'
import { printErr } from '../output.ts'
import { stopSignals } from '../stop-signal.ts'
import { securityEnvironment, securityOptions } from '../test-cluster-security.ts'
import type { SecurityFlags } from '../test-cluster-security.ts'
import { onWindows } from '../windows-command.ts'

interface Flags extends SecurityFlags {
  readonly brokers: string
  readonly port?: string
  readonly topic?: readonly string[]
  readonly set?: readonly string[]
  readonly dir?: string
  readonly schemaRegistry?: boolean
}

const IS_WINDOWS = process.platform === 'win32'

/** The exit codes that shells use. */
const CANNOT_RUN = 126
const NOT_FOUND = 127
const SIGNALLED = 128

export function register(program: Command): void {
  program
    .command('test-cluster')
    .description(
      "Start a cluster in memory, run a command with its address in KAFKA_BOOTSTRAP, and exit with the command's code",
    )
    .argument('<command>', 'the program to run')
    .argument('[arguments...]', 'its arguments')
    .passThroughOptions()
    .option('--brokers <count>', 'the number of brokers', '3')
    .option(
      '--port <port>',
      'the port of the first broker; the others follow it (default: free ports)',
    )
    .option('--topic <name[:partitions]>', 'create this topic first; may be repeated', collect)
    .option('--set <key=value>', 'a broker setting; may be repeated', collect)
    .option('--dir <directory>', "save the nodes' files in a new folder there at the end")
    .option('--schema-registry', 'also run the schema registry; its URL is in SCHEMA_REGISTRY_URL')
    .option('--sasl', 'clients must log in; the user admin has the password admin-secret')
    .option(
      '--sasl-mechanism <name>',
      "PLAIN (default), SCRAM-SHA-256 or SCRAM-SHA-512, for the command's settings; turns on --sasl",
    )
    .option('--user <name:password>', 'a further user; may be repeated; turns on --sasl', collect)
    .option('--tls', 'clients must use TLS')
    .option('--acls', 'users other than admin may do only what ACLs allow; turns on --sasl')
    .option(
      '--allow <user:operations:resource>',
      'an ACL, such as shop:read,write:topic:orders; may be repeated; turns on --acls',
      collect,
    )
    .addHelpText(
      'after',
      '\nWith TLS or SASL, the command finds the settings of admin in KAFKA_SECURITY_PROTOCOL, KAFKA_SASL_MECHANISM, KAFKA_SASL_USERNAME, KAFKA_SASL_PASSWORD and KAFKA_SSL_CA_LOCATION, and in the files that KAFKA_CLIENT_PROPERTIES (Java), KCAT_CONFIG and HIGHWATER_COMMAND_CONFIG name.\n\nIf HIGHWATER_TEST_BOOTSTRAP is set, the command gets that Kafka, and only the topics of --topic are created and deleted.\n',
    )
    .addHelpText(
      'after',
      examples(
        'highwater test-cluster -- pytest',
        'highwater test-cluster --brokers 1 --topic orders:3 -- go test ./...',
        'highwater test-cluster --port 9092 --tls --allow shop:write:topic:orders -- npm test',
      ),
    )
    .action(runWithCluster)
}

async function runWithCluster(command: string, args: string[], flags: Flags): Promise<void> {
  const kafka = await startCluster(clusterOptions(flags)).catch((error: unknown) => {
    const isUsage = error instanceof TestClusterError && error.code === 'INVALID_ARGUMENT'
    throw isUsage ? new UsageError(error.message) : error
  })
  let folder: string | null = null
  try {
    if (kafka.settingsFor('librdkafka')['security.protocol'] !== 'plaintext')
      folder = mkdtempSync(join(tmpdir(), 'highwater-test-cluster-'))
    const security = folder === null ? {} : securityEnvironment(kafka, folder)
    const url = kafka.schemaRegistryUrl
    const registry =
      url === null ? {} : { SCHEMA_REGISTRY_URL: url, HIGHWATER_SCHEMA_REGISTRY: url }
    process.exitCode = await run(command, args, kafka.bootstrap, { ...security, ...registry })
  } finally {
    if (folder !== null) rmSync(folder, { recursive: true, force: true })
    await kafka.close()
  }
  if (kafka.dir !== null) printErr(`The nodes' files are in ${kafka.dir}\n`)
}

function clusterOptions(flags: Flags): ClusterOptions {
  const { brokers, port, topic = [], set, dir, schemaRegistry = false } = flags
  return {
    ...securityOptions(flags),
    schemaRegistry,
    brokers: readNumber('--brokers', brokers),
    ...(port !== undefined && { port: readNumber('--port', port) }),
    topics: Object.fromEntries(topic.map(readTopic)),
    ...(set !== undefined && { config: Object.fromEntries(fromCommandLine(set).properties) }),
    ...(dir !== undefined && { dir }),
  }
}

function readNumber(flag: string, text: string): number {
  if (/^\d+$/.test(text)) return Number(text)
  throw new UsageError(`Cannot read ${flag} ${text}: it must be a number`)
}

function readTopic(text: string): [string, TopicOptions] {
  const [, name, count] = /^([^:]+)(?::(\d+))?$/.exec(text) ?? []
  if (name !== undefined) return [name, count === undefined ? {} : { partitions: Number(count) }]
  throw new UsageError(`Cannot read --topic ${text}: it must have the form name or name:partitions`)
}

/** Returns the command's exit code. The cluster outlives a signal, so that the command can clean up. */
function run(
  command: string,
  args: readonly string[],
  bootstrap: string,
  variables: Readonly<Record<string, string>>,
): Promise<number> {
  const env = {
    ...process.env,
    ...variables,
    KAFKA_BOOTSTRAP: bootstrap,
    KAFKA_BOOTSTRAP_SERVERS: bootstrap,
    HIGHWATER_BOOTSTRAP: bootstrap,
  }
  const wanted = { file: command, args, env }
  const { file, args: fileArgs, ...options } = IS_WINDOWS ? onWindows(wanted) : wanted
  // The command decides what SIGHUP means, with or without a terminal.
  for (const signal of new Set([...stopSignals(), 'SIGHUP' as const])) {
    process.on(signal, () => reachesCommand(signal) || child.kill(signal))
  }
  const child = spawn(file, fileArgs, { ...options, stdio: 'inherit' })
  return new Promise((resolve) => {
    child.once('error', ({ code, message }: NodeJS.ErrnoException) => {
      const isMissing = code === 'ENOENT'
      printErr(
        `highwater: Cannot run ${command}: ${isMissing ? 'there is no such program' : message}\n`,
      )
      resolve(isMissing ? NOT_FOUND : CANNOT_RUN)
    })
    child.once('exit', (code, signal) =>
      resolve(signal === null ? (code ?? 0) : SIGNALLED + constants.signals[signal]),
    )
  })
}

/** A terminal sends its keys to the command too, and a second signal would abort its cleanup. */
function reachesCommand(signal: NodeJS.Signals): boolean {
  return IS_WINDOWS || (process.stdin.isTTY && (signal === 'SIGINT' || signal === 'SIGQUIT'))
}

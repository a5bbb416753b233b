/**
 * The table of Kafka's scripts, with the ways to call them (forms) that health checks and init
 * steps use. If other scripts parse a form's output, the form is a task that prints the same lines
 * as Kafka's tool. Every other form is translated to a `highwater` command.
 */
import { UsageError } from '../failure.ts'
import { Arguments, missing } from './arguments.ts'
import { apiVersions, clusterId, kafkaReady, quorumStatus } from './cluster.ts'
import { alterEntity, describeEntity } from './configs.ts'
import type { Form, Step } from './form.ts'
import { resetOffsets } from './group-resets.ts'
import { deleteConsumerGroups, describeConsumerGroups, listConsumerGroups } from './groups.ts'
import { consoleConsumer, consoleProducer } from './records.ts'
import {
  alterTopics,
  createTopic,
  getOffsets,
  listTopics,
  removeTopics,
  showTopics,
} from './topics.ts'

interface Script {
  /** The `highwater` commands that do its work. Empty if there are none. */
  readonly instead: readonly string[]
  /** Its only form, or its forms by the argument that chooses one. */
  readonly forms?: Form | Readonly<Record<string, Form>>
  /** Default: {@link TO_BROKER}. Null: it talks to no cluster. */
  readonly connection?: ConnectionOptions | null
}

interface ConnectionOptions {
  readonly servers: readonly string[]
  readonly configFile: readonly string[]
  /** False if the form has a timeout of its own. */
  readonly waits: boolean
}

const TO_BROKER: ConnectionOptions = {
  servers: ['--bootstrap-server', '--broker-list'],
  configFile: ['--command-config', '--producer.config', '--consumer.config'],
  waits: true,
}

const UTILITY_BELT: Script = {
  instead: ['cluster health --wait'],
  forms: { 'kafka-ready': kafkaReady },
  connection: {
    servers: ['-b', '--bootstrap_broker_list', '--bootstrap-servers'],
    configFile: ['-c', '--config'],
    waits: false,
  },
}

const SCRIPTS: Readonly<Record<string, Script>> = {
  cub: UTILITY_BELT,
  ub: UTILITY_BELT,
  'kafka-acls': { instead: ['acl'], forms: { '--add': addAcls } },
  'kafka-broker-api-versions': { instead: ['cluster health'], forms: apiVersions },
  'kafka-cluster': {
    instead: ['cluster', 'broker'],
    forms: { 'cluster-id': clusterId },
    connection: {
      servers: ['--bootstrap-server', '-b'],
      configFile: ['--command-config', '--config', '-c'],
      waits: true,
    },
  },
  'kafka-configs': {
    instead: ['config', 'user', 'quota'],
    forms: { '--alter': alterEntity, '--describe': describeEntity },
  },
  'kafka-console-consumer': { instead: ['consume'], forms: consoleConsumer },
  'kafka-console-producer': { instead: ['produce'], forms: consoleProducer },
  'kafka-consumer-groups': {
    instead: ['group'],
    forms: {
      '--list': listConsumerGroups,
      '--describe': describeConsumerGroups,
      '--delete': deleteConsumerGroups,
      '--reset-offsets': resetOffsets,
    },
  },
  'kafka-get-offsets': { instead: ['topic describe'], forms: getOffsets },
  'kafka-metadata-quorum': {
    instead: ['quorum'],
    forms: { describe: quorumStatus },
    connection: { ...TO_BROKER, servers: ['--bootstrap-server', '--bootstrap-controller'] },
  },
  'kafka-server-start': { instead: ['start'], forms: startServer, connection: null },
  'kafka-storage': {
    instead: ['format'],
    forms: { format: (args) => ['format', ...args.rest()], 'random-uuid': () => ['cluster', 'id'] },
    connection: null,
  },
  'kafka-topics': {
    instead: ['topic'],
    forms: {
      '--list': listTopics,
      '--create': createTopic,
      '--describe': showTopics,
      '--alter': alterTopics,
      '--delete': removeTopics,
    },
  },
  'kafka-delete-records': { instead: ['topic trim'] },
  'kafka-dump-log': { instead: ['dump'] },
  'kafka-features': { instead: ['feature'] },
  'kafka-leader-election': { instead: ['topic elect-leaders'] },
  'kafka-log-dirs': { instead: ['broker describe'] },
  'kafka-metadata-shell': { instead: ['dump'] },
  'kafka-reassign-partitions': { instead: ['reassign'] },
  'kafka-transactions': { instead: ['txn'] },
  'kafka-groups': { instead: ['group'] },
  'kafka-share-groups': { instead: ['group'] },
  'kafka-streams-groups': { instead: ['group'] },
  'kafka-console-share-consumer': { instead: ['consume'] },
  'kafka-verifiable-consumer': { instead: ['consume'] },
  'kafka-verifiable-producer': { instead: ['produce'] },
  'kafka-streams-application-reset': { instead: ['group reset-offsets', 'topic delete'] },
  ...Object.fromEntries(
    `connect-distributed connect-mirror-maker connect-standalone kafka-client-metrics
     kafka-consumer-perf-test kafka-delegation-tokens kafka-e2e-latency
     kafka-jmx kafka-producer-perf-test kafka-replica-verification kafka-run-class kafka-server-stop`
      .split(/\s+/)
      .map((name) => [name, { instead: [] }]),
  ),
}

export const scriptNames: readonly string[] = Object.keys(SCRIPTS).sort()

export interface Translation {
  readonly step: Step
  readonly cluster: {
    readonly bootstrap: string
    readonly commandConfig: string | undefined
    /** Wait for the cluster before the step, as Kafka's tools do by their retries. */
    readonly waits: boolean
  } | null
}

/**
 * @param path the script's name, with or without a folder and `.sh`
 * @throws UsageError that names the command to use instead
 */
export function translate(path: string, words: readonly string[]): Translation {
  const name = path.replace(/^.*\//s, '').replace(/\.sh$/, '')
  const script = Object.hasOwn(SCRIPTS, name) ? SCRIPTS[name] : undefined
  const { forms, instead = [], connection = TO_BROKER } = script ?? {}
  try {
    if (forms === undefined) throw new UsageError('Highwater does not have this script')
    const args = new Arguments(words)
    const bootstrap = connection && args.value(...connection.servers)
    const commandConfig = connection ? args.value(...connection.configFile) : undefined
    const step = chooseForm(forms, args)(args)
    args.finish()
    const cluster = connection && {
      bootstrap: bootstrap ?? missing(`${connection.servers[0]}`),
      commandConfig,
      waits: connection.waits,
    }
    return { step, cluster }
  } catch (error) {
    if (!(error instanceof UsageError)) throw error
    throw new UsageError(`Cannot run ${name}: ${error.message}. ${advice(instead)}`)
  }
}

function chooseForm(forms: NonNullable<Script['forms']>, args: Arguments): Form {
  if (typeof forms === 'function') return forms
  const chosen = Object.entries(forms).find(([word]) => args.has(word))
  if (chosen !== undefined) return chosen[1]
  throw new UsageError(`Highwater has it only with ${Object.keys(forms).join(', ')}`)
}

function advice(instead: readonly string[]): string {
  if (instead.length === 0)
    return "Run it from Apache Kafka's image; 'highwater --help' lists the commands of this one"
  return `Use ${instead.map((command) => `'highwater ${command}'`).join(' or ')}`
}

function startServer(args: Arguments): Step {
  const settings = args.values('--override').map((pair) => `--set=${pair}`)
  return ['start', `--config=${args.operand('server.properties')}`, ...settings]
}

/** The options of `kafka-acls --add`, and what `highwater acl create` calls them. */
const ACL_OPTIONS = {
  '--allow-principal': '--allow',
  '--deny-principal': '--deny',
  '--topic': '--topic',
  '--group': '--group',
  '--transactional-id': '--transactional-id',
  '--operation': '--operation',
}

function addAcls(args: Arguments): Step {
  const options = Object.entries(ACL_OPTIONS).flatMap(([theirs, ours]) =>
    args.values(theirs).map((value) => `${ours}=${value}`),
  )
  const switches = ['--cluster', '--producer', '--consumer'].filter((name) => args.has(name))
  const pattern = args.value('--resource-pattern-type')?.toLowerCase() ?? 'literal'
  if (pattern === 'prefixed') switches.push('--prefixed')
  else if (pattern !== 'literal')
    throw new UsageError('--resource-pattern-type must be literal or prefixed')
  // It skips a question, which neither tool asks when adding.
  args.has('--force')
  return ['acl', 'create', ...options, ...switches]
}

import type { Command } from 'commander'

export interface CommandModule {
  /** Adds the command, with options, help and examples, to the program. */
  register(program: Command): void
}

export interface CommandEntry {
  readonly name: string
  readonly summary: string
  load(): Promise<CommandModule>
}

/** Every command. Its module is loaded when it runs. */
export const commands: readonly CommandEntry[] = [
  { name: 'start', summary: 'Start a node', load: () => import('./start.ts') },
  {
    name: 'format',
    summary: "Prepare the log directories of a cluster's node",
    load: () => import('./format.ts'),
  },
  {
    name: 'secure',
    summary: 'Make the certificates and configuration of a secured cluster',
    load: () => import('./security/secure.ts'),
  },
  {
    name: 'topic',
    summary: 'List, create, change and delete topics',
    load: () => import('./topic.ts'),
  },
  {
    name: 'produce',
    summary: 'Write records: lines of stdin or files, or JSON',
    load: () => import('./produce.ts'),
  },
  {
    name: 'consume',
    summary: 'Read records, also in a group or from a queue',
    load: () => import('./consume.ts'),
  },
  {
    name: 'group',
    summary: 'Consumer groups and queues: lag, members, offsets',
    load: () => import('./group.ts'),
  },
  {
    name: 'queue',
    summary: 'Job queues: counts of jobs, dead letters',
    load: () => import('./queue.ts'),
  },
  {
    name: 'schema',
    summary: 'Schemas in a registry: list, register, check, copy',
    load: () => import('./schema.ts'),
  },
  {
    name: 'txn',
    summary: 'Transactions: list, describe, abort, find hanging ones',
    load: () => import('./txn.ts'),
  },
  {
    name: 'config',
    summary: 'Configuration of topics and brokers',
    load: () => import('./config.ts'),
  },
  {
    name: 'quota',
    summary: 'Limit the rates of users, client ids and addresses',
    load: () => import('./quota.ts'),
  },
  {
    name: 'user',
    summary: 'SCRAM users and their passwords',
    load: () => import('./security/user.ts'),
  },
  { name: 'acl', summary: 'Who may do what', load: () => import('./security/acl.ts') },
  {
    name: 'cluster',
    summary: 'Nodes, health, growing, new cluster ids',
    load: () => import('./cluster.ts'),
  },
  {
    name: 'broker',
    summary: 'Brokers, their racks and log directories',
    load: () => import('./broker.ts'),
  },
  {
    name: 'quorum',
    summary: "The controllers' quorum: leader, lag, voters",
    load: () => import('./quorum.ts'),
  },
  {
    name: 'reassign',
    summary: 'Move replicas to other brokers or log dirs',
    load: () => import('./reassign.ts'),
  },
  {
    name: 'feature',
    summary: 'Levels of features, such as metadata.version',
    load: () => import('./feature.ts'),
  },
  {
    name: 'backup',
    summary: 'Watch, check and restore the continuous backup',
    load: () => import('./backup.ts'),
  },
  {
    name: 'doctor',
    summary: 'What is risky in a cluster, and what to do about it',
    load: () => import('./doctor.ts'),
  },
  {
    name: 'explain',
    summary: 'What of a topic survives which failure, and which values make it so',
    load: () => import('./explain.ts'),
  },
  {
    name: 'dump',
    summary: 'Show the files of a log directory, also of Apache Kafka',
    load: () => import('./dump.ts'),
  },
  {
    name: 'log',
    summary: 'Look after replicated and embedded logs; check log directories',
    load: () => import('./log.ts'),
  },
  {
    name: 'store',
    summary: "Get, list and export a store's rows",
    load: () => import('./store.ts'),
  },
  {
    name: 'test-cluster',
    summary: 'Run a command, such as a test suite, with a temporary cluster',
    load: () => import('./test-cluster.ts'),
  },
  {
    name: 'context',
    summary: 'Names for clusters, instead of --bootstrap',
    load: () => import('./context.ts'),
  },
  {
    name: 'kafka-script',
    summary: "Stand in for one of Kafka's scripts, such as kafka-topics",
    load: () => import('./kafka-script.ts'),
  },
]

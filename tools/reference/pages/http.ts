/** The page of HTTP routes, from the table of routes and the console's tables of calls. */
import {
  changes,
  messageCalls,
  questions,
  views,
} from '../../../src/operations/console/worker/routes.ts'
import { isConsolePath } from '../../../src/broker/http/access.ts'
import type { Route, Who } from '../../../src/broker/http/route.ts'
import { ROUTES } from '../../../src/broker/http/routes.ts'
import { code, table } from '../markdown.ts'
import { productSources, visit } from '../sources.ts'
import type { Source } from '../sources.ts'

/** What a caller needs, besides the login that the port may ask for. */
const NEEDS: Readonly<Record<Who, string>> = {
  anybody: 'anybody, without a login',
  reader: 'any reader',
  login: 'a reader who has logged in',
  topic: 'a reader with DESCRIBE on the topic',
  client: 'a reader with the permissions that a Kafka client needs for it',
  messages: 'a reader who may see messages',
  changes: 'a reader who may change things',
  alter: 'a reader who may change things, with ALTER on the cluster',
}

/** Each of the console's tables, with a phrase for every entry. */
const CALLS = [
  callRows('GET /console/live', views, {
    session: 'who is logged in, and what the console allows',
    findings: 'the checks of `doctor` that open no log',
    outage: 'the nodes that are down, and the topics that cannot be read or written',
    service: 'how many partitions of some topics can be read and written',
    exposure: 'committed records on too few disks',
    allDisksLost: 'what the loss of all disks would take now',
    plug: 'what a failure of some nodes would cost',
    topicNames: 'names and states of topics',
    topics: 'topics with size and state',
    topic: 'the size of one topic, and what may not be done to it',
    missingTopic: 'null, or the nearest name if there is no such topic',
    replicas: 'the ends of each replica of a topic',
    ends: "the ends of a topic's partitions",
    groups: 'groups with their lag',
    group: 'members and offsets of a group, and what a queue has in flight',
    nodes: 'nodes and their log directories',
    nodeReplicas: "a node's replicas with their roles and sizes",
    traffic: 'records and bytes of the last hour',
    stalledGroups: 'running groups that need somebody to act, and job queues with dead letters',
    logs: 'the replicated logs with their states, offsets, sizes and readers',
    log: 'one replicated log, with its version and snapshots',
    stoppedLogs:
      'the replicated logs whose state machines have stopped, and the stores that need a look',
    jobQueues: 'the job queues with their counts and rates',
    jobQueue: "one job queue's counts, rates and workers",
    pastLag: "a group's lag in the last hour",
    segments: 'the files of a replica',
    settings: 'the settings of the brokers and of a topic',
    users: 'the SCRAM users',
    acls: 'the ACLs that apply to a principal or a resource',
    quotas: 'the client quotas',
    transactions: 'the transactional ids, those with an open transaction first',
    hanging: 'the transactions that no coordinator will end',
    events: 'recent events of all nodes',
    walk: 'the steps of the last walk',
  }),
  callRows('POST /console/ask/:name', questions, {
    topicDefaults: 'the settings of a new topic, with their defaults',
    planSetting: 'how many records a new retention would delete',
    planPurge: 'which records a purge would delete, and who has not read them',
    planDeletion: 'what the deletion of a topic would cost',
    doctor: 'all checks of `doctor`',
    planAccess: 'what a change of a user, an ACL or a quota, or an abort, would do',
    planOffsets: "where a group's offsets would move",
    planImport: 'where a CSV file would move them',
    exportOffsets: "a group's offsets as CSV",
    registryBrokers: 'the brokers whose consoles have a schema registry',
  }),
  callRows('POST /console/messages/:name', messageCalls, {
    ranges: 'the offsets to read from a position on',
    scan: 'the next records of those ranges that match a search',
    lines: 'whole records as the JSON lines that `highwater produce` reads',
    record: 'one record',
    planSkip: 'the record that a group would skip',
    jobs: "a job queue's waiting, delayed or dead jobs that match a search",
    job: 'the state and the history of a job',
    logChanges:
      "a replicated log's changes, and the error with which its state machine has stopped",
    store: "a store's tables and outboxes, and the rows whose keys contain a text",
    schedules: "a job queue's schedules",
    schema: 'a schema of the registry',
    subjects: "the registry's subjects that match a search",
    subject: "a subject's versions and compatibility level",
    subjectVersion: 'one version of a subject',
    versionsWithId: 'the versions that have a schema',
    referrers: 'the versions that refer to one',
  }),
  callRows('POST /console/change/:name', changes, {
    createTopic: 'creates a topic',
    addPartitions: 'raises the number of partitions of a topic',
    purge: 'deletes the records that `planPurge` has named',
    deleteTopic: 'deletes the topic that `planDeletion` has named',
    configure: 'sets or removes a setting of topics, or of all brokers',
    flush: 'flushes one topic or all; needs ALTER on the cluster',
    moveOffsets: "commits a group's offsets",
    skipRecord: 'moves a group past one record',
    deleteGroup: 'deletes a group without members',
    retryLetters: 'runs one dead letter of a job queue again, or all',
    deleteLetters: 'deletes one dead letter of a job queue, or all',
    runJob: 'ends the delay of a job',
    cancelJob: 'cancels a waiting or delayed job',
    cancelAllJobs: 'cancels all waiting and delayed jobs of a job queue',
    pauseQueue: 'keeps the workers of a job queue from starting jobs',
    resumeQueue: 'lets them start jobs again',
    runSchedule: "adds a schedule's job now",
    removeSchedule: 'removes a schedule of a job queue',
    deleteQueue: 'deletes a job queue without workers, with all its jobs',
    produce: 'writes one record',
    createUser: 'creates a SCRAM user with its ACLs; the answer holds its password',
    grant: "adds the ACLs for a user's topics, groups and transactional ids",
    setPassword: "changes a user's password; the answer holds it",
    deleteUser: 'deletes a SCRAM user',
    addAcls: 'adds ACLs on one resource',
    removeAcls: 'removes ACLs on one resource',
    setQuota: 'sets a quota',
    removeQuota: 'removes a quota',
    abortTransaction: 'aborts a running transaction, and fences its producer',
    abortHanging: 'aborts a hanging transaction',
    walk: 'sends the record of a walk',
  }),
].flat()

function callRows<Name extends string>(
  route: string,
  endpoints: Readonly<Record<Name, { readonly query: object }>>,
  phrases: Readonly<Record<NoInfer<Name>, string>>,
): string[][] {
  return (Object.keys(endpoints) as Name[]).map((name) => {
    const { entries = {} } = endpoints[name].query as { entries?: object }
    return [code(route), code(name), Object.keys(entries).map(code).join(', '), phrases[name]]
  })
}

/** The declarations of the types that `text` names, each followed by those that it names. */
export function interfacesIn(text: string, sources: readonly Source[]): string[] {
  const found = new Map<string, string>()
  const add = (name: string): void => {
    const declaration = found.has(name) ? null : declarationOf(sources, name)
    if (declaration === null) return
    found.set(name, declaration)
    declaration.match(/(?<=: )[A-Z]\w*/g)?.forEach(add)
  }
  text.match(/(?<=`)[A-Z]\w*(?=`)/g)?.forEach(add)
  return [...found.values()]
}

/** With its comments, and without the words that only a compiler needs. Null if there is none. */
function declarationOf(sources: readonly Source[], name: string): string | null {
  const [source, ...others] = sources.filter(
    ({ text }) => text.includes(`interface ${name} {`) || text.includes(`type ${name} = `),
  )
  if (source === undefined) return null
  if (others.length > 0) throw new Error(`Cannot show ${name}: several types have that name`)
  let text = ''
  const take = ({ id, start, end }: { id: { name: string }; start: number; end: number }): void => {
    if (id.name === name) text = source.text.slice(start, end)
  }
  visit(source, { TSInterfaceDeclaration: take, TSTypeAliasDeclaration: take })
  return text.replaceAll('readonly ', '')
}

function nameOf({ method, path }: Route): string {
  return `${method} ${path.replaceAll(/\{.*?\}/g, '')}`
}

function whoOf({ who }: Route): string {
  return who
    .map((it) => NEEDS[it])
    .join(', ')
    .replaceAll(', a reader', ',')
}

function queryOf({ query = {} }: Route): string[] {
  return Object.entries(query).map(([name, meaning]) => `${code(name)}: ${meaning}`)
}

function renderRoute(route: Route, sources: readonly Source[]): string {
  const facts = [`Who: ${whoOf(route)}`, ...queryOf(route).map((text) => `Parameter ${text}`)]
  const types = interfacesIn(route.doc, sources).join('\n\n')
  const block = types && `\n\n\`\`\`ts\n${types}\n\`\`\``
  return `## ${nameOf(route)}\n\n${route.doc}\n\n${facts.map((fact) => `- ${fact}.`).join('\n')}${block}`
}

export function render(): string {
  const sources = productSources().filter(({ path }) =>
    /^src\/\w+\/(base\/stalls|http(-reports)?\/|security\/risks\/|io\/(log-levels|telemetry)\.ts)/.test(
      path,
    ),
  )
  const sections = ROUTES.filter(({ path }) => !isConsolePath(path)).map((route) =>
    renderRoute(route, sources),
  )
  const rows = ROUTES.filter(({ path }) => isConsolePath(path)).map((route) => [
    code(nameOf(route)),
    queryOf(route).join('; '),
    whoOf(route),
    route.doc,
  ])
  return `
# HTTP routes

A node serves these routes at \`http.listener\`, by default \`127.0.0.1:9644\`. Each \`GET\` also answers \`HEAD\`.

A *reader* is whoever reaches the port, or where the port [asks for a login](../operations/security/http.md#who-must-log-in), a user with DESCRIBE on the cluster. Permissions count only after a login on a node with an authorizer. [Access to the console](../guides/console.md#access) says who may see messages and change things.

An error is JSON of the form \`{"error":"…"}\`:

| status | cause |
|---|---|
| 400 | A parameter is invalid, or the cluster refused the console's request. |
| 401 | The login is missing or wrong. |
| 403 | A permission is missing, the login needs HTTPS, or [\`Host\` or \`Origin\`](../operations/security/http.md#host-and-origin) is foreign. |
| 404 | There is no such route. With \`console.access=off\`, that includes the console and \`/api/flush\`. |
| 413 | The body of a console's request is larger than 4 MiB. |
| 502 | The console could not ask the cluster. |
| 503 | The login cannot be checked now. For the console and \`/api/flush\` also: the node is not ready or only a controller, or its log failed. |

${sections.join('\n\n')}

## The console

These routes belong to the [console](../guides/console.md)'s page, and may change with any version. A \`POST\` needs the same headers as \`/api/flush\`.

${table(['route', 'parameters', 'who', 'answer'], rows)}

The names of views and calls follow. A call takes its query as a JSON body.

${table(['route', 'name', 'query', 'gives or does'], CALLS)}
`
}

/** The page of roles, from the presets of `acl create`. */
import { logPresets, queuePresets } from '../../../src/app/cli/security/presets.ts'
import type { Presets, Permissions } from '../../../src/app/cli/security/presets.ts'
import { code, table } from '../markdown.ts'

function renderPermissions(permissions: readonly Permissions[]): string {
  const texts = permissions.map(({ operations, type, names, isPrefixed }) => {
    const noun = type.toLowerCase().replace('_', ' ')
    const literal = type === 'TOPIC' ? '' : `the ${noun}${names.length > 1 ? 's' : ''} `
    const kind = isPrefixed ? `the ${noun}s with the prefix ` : literal
    return `${operations.join(', ')} on ${kind}${names.map(code).join(', ')}`
  })
  return texts.join('; ') || 'nothing more'
}

function renderPresets({ common, roles }: Presets): string {
  const entries = Object.entries(roles)
  const uses = entries.map(([role, it]) => [
    code(role),
    it.who,
    it.calls.map(code).join(', '),
    it.alsoAllows.map(code).join(', '),
  ])
  const acls = entries.map(([role, it]) => [code(role), renderPermissions(it.permissions)])
  return `${table(['role', 'for', 'calls', 'its ACLs also allow'], uses)}

${table(['role', 'ACLs'], [['every role', renderPermissions(common)], ...acls])}`
}

export function render(): string {
  return `
# Roles on queues and logs

On a cluster with [ACLs](../operations/security/acls.md), give each program the roles for what it does:

\`\`\`sh
highwater acl create --allow User:shop --queue mails --role add,work
highwater acl create --allow User:shop --log orders --role write
highwater acl create --allow User:report --log orders --role read
\`\`\`

A role is a set of ordinary ACLs, so it works on Apache Kafka too. The tables list them for other tools, such as Terraform, and \`--dry-run\` prints them for your names.

Roles share ACLs. \`acl delete\` with the same flags removes all of a role's, so afterwards create the roles that shall stay again.

## A job queue

For the [queue](../guides/job-queue.md) \`mails\`. Every role may open and close it once it is set up.

${renderPresets(queuePresets('mails'))}

- **Roles overlap**, because Kafka's ACLs are coarser than the calls. Give a program each role whose calls it makes, and do not rely on the last column: \`manage\` cannot add a delayed job, for example. An operator usually gets \`watch,manage\`.
- **Roles prevent mistakes, and do not contain an attacker.** Whoever may write the shared state can also pause the queue or cancel a job. In Kafka, DELETE on a topic allows both trimming and deleting it.
- **\`share.version\` must be 2.** Raising it needs ALTER on the cluster, which also allows changing ACLs, so \`create\` lacks it. An administrator runs \`highwater feature upgrade share.version=2\` once, or \`queue create\`.
- **With the option \`topic\`**, every program that passes it needs DESCRIBE and DESCRIBE_CONFIGS on that topic, and a worker also READ. If it is a replicated log, give them \`follow\` on the log.
- **With \`keepHistoryMs\`**, the first program to pass it creates the history's topic, and so needs \`work\` or \`create\`.
- **\`watch\` stores no snapshot** of the shared state. If one is due and no other program stores it, as while no worker runs, \`onError\` gets \`REFUSED\`, and reading goes on.
- **CLUSTER_ACTION** on the cluster is optional. It makes [\`cancel\` of a generated id](queue-limits.md#cancelling-and-pausing) more exact.

## A replicated log

For the [log, store or state machine](../guides/replicated-log.md) \`orders\`. Every role may make the calls of \`read\`.

${renderPresets(logPresets('orders'))}

- **A store's [inboxes and outboxes](../guides/store-and-topics.md#permissions)** also need READ or WRITE on their topics. The groups and transactional ids of \`write\` serve its timers and its outboxes to topics.
- **A program with \`follow\` that forgets \`readOnly\`** gets the warning \`log.not.writable\`, and stores no snapshot or fingerprint. The library sees to that, and the brokers cannot. So give the role only to those you trust.
- **Who may not commit removes only its own readers.** \`removeReader\` and \`removeSubscriber\` reject with \`NOT_ALLOWED\`, unless that instance has opened the reader or run the subscriber. This guards against a mistake only. With \`follow\` or \`create\`, a program can open any name and move its position, \`keepChangesMs\` and \`readerLagMax\` count for the whole log, and \`highwater log remove-reader\` removes any reader.
- **If a queue's \`topic\` is the log**, \`erase\` waits less with DESCRIBE on that queue's group.
- [Moving a log](../guides/replicated-log.md#moving-an-embedded-log) and [restoring a log or a queue](../operations/backup.md#restore-a-log-or-a-queue) need further permissions.

## Denials that do no harm

A missing permission shows in a node's log as \`authorizer.denied\`. With these roles you may still see three kinds, because the libraries ask and then do without:

| denied | when |
|---|---|
| DESCRIBE on \`__consumer_offsets\` | a queue starts |
| DESCRIBE on another name that ends in \`.meta\` or \`.delayed\` | a deletion, or a queue with \`topic\`, looks for [a topic's owner](../operations/owned-topics.md#how-the-owner-is-found) |
| CLUSTER_ACTION on the cluster | \`cancel\` |
`
}

/** Keys that belong neither to a topic nor to the declarations of a broker. */
import { LOGGERS } from '#foundation/io'
import {
  CLIENT_QUOTAS,
  IP_QUOTA,
  valueProblem,
} from '../../../src/kafka/security/quotas/entities.ts'
import type { QuotaKey } from '../../../src/kafka/security/quotas/entities.ts'
import { code, table } from '../markdown.ts'

const QUOTAS: Readonly<Record<QuotaKey, string>> = {
  producer_byte_rate: 'bytes of Produce requests per second',
  consumer_byte_rate: 'bytes of fetched records per second',
  request_percentage: "percent of the event loop's time",
  controller_mutation_rate: 'partitions created or deleted per second',
  connection_creation_rate: 'new connections per second',
}

export function providerKeys(): string {
  return `A value may hold placeholders such as \`\${file:/run/secrets/kafka:password}\`, which a node fills in at its start. See [Secrets](../operations/security/sasl.md#secrets).

| key | what it does |
|---|---|
| \`config.providers\` | The names that placeholders may begin with, as a list. Any other placeholder is plain text. |
| \`config.providers.<name>.class\` | \`FileConfigProvider\`, \`DirectoryConfigProvider\` or \`EnvVarConfigProvider\`, with \`org.apache.kafka.common.config.provider.\` in front. |
| \`config.providers.<name>.param.allowed.paths\` | The directories in which a provider of files or directories may read. Default: all. |
| \`config.providers.<name>.param.allowlist.pattern\` | A regular expression for the variables that a provider may read. Default: all. |`
}

function quotaRow(key: QuotaKey): string[] {
  const entityType = key === IP_QUOTA ? 'ip' : 'user'
  const isWhole = valueProblem([{ entityType, entityName: null }], key, 0.5) !== null
  return [
    code(key),
    key === IP_QUOTA ? 'an IP address' : 'a user, a client id, or both',
    `${isWhole ? 'a whole number' : 'a number'} above 0`,
    QUOTAS[key],
  ]
}

export function otherResources(): string {
  return `## Quotas

\`highwater quota set\` changes them while the cluster runs. Without a value there is no limit. [Quotas](../operations/security/quotas.md) says what happens to a client that exceeds one.

${table(['key', 'for', 'values', 'limits'], [...CLIENT_QUOTAS, IP_QUOTA as QuotaKey].map(quotaRow))}

## Loggers and other resources

Each logger has a [level](../operations/logs.md), which is \`INFO\` at first: ${LOGGERS.map(code).join(', ')}.

Client metrics have no settings: a request to describe or change them gets INVALID_REQUEST.`
}

/** docs/reference/settings.md. What a key does is the `doc` of its declaration. */
import { environmentVariables } from '../settings/environment.ts'
import { brokerKeys, groupKeys, listenerKeys, ownKeys, topicKeys } from '../settings/keys.ts'
import { otherResources, providerKeys } from '../settings/other-resources.ts'
import { ignoredKeys, keysWithoutEffect, refusedKeys } from '../settings/unused-keys.ts'

export function render(): string {
  return `# Settings

Every key of a topic, a group and a node, and the environment variables. [Configuration](../operations/configuration.md) says how to set them, and which value wins.

- [Topic keys](#topic-keys), [group keys](#group-keys), [broker keys](#broker-keys), [keys for one listener](#keys-for-one-listener), [providers of values](#providers-of-values)
- [Quotas](#quotas), [loggers and other resources](#loggers-and-other-resources)
- [Keys without effect](#keys-without-effect), [keys that are ignored](#keys-that-are-ignored), [keys that are refused](#keys-that-are-refused)
- [Environment variables](#environment-variables)

\`short\`, \`int\` and \`long\` are integers of 16, 32 and 64 bits; \`max\` stands for the largest value of a type. A \`list\` has commas between its items. A node never shows a \`password\`.

Names, types and defaults are Apache Kafka's, but for the defaults of \`log.dir\`, \`listeners\` and \`queued.max.request.bytes\`, and those of [the numbers of replicas](../concepts/durability.md#how-many-copies). Only Highwater has these keys: ${ownKeys()}.

## Topic keys

All change while the cluster runs: \`highwater config set topic NAME key=value\`. A topic without a value of its own takes that of the broker key; of several, the first that is set.

${topicKeys()}

## Group keys

These tune one consumer group (KIP-848), share group or streams group, also before it exists: \`highwater config set group NAME key=value\`. They stay when the group is deleted. The range of a number is set by the broker's \`min\` and \`max\` keys; if those change, a stored value outside them counts as the nearest bound.

${groupKeys()}

## Broker keys

These configure a node, whether it is a broker, a controller or both.

| change | how |
|---|---|
| restart | in the node's configuration; it counts from the next start |
| live | also while the node runs: \`highwater config set broker ID key=value\`, or \`default\` in place of the id for all brokers |
| live, by id | the same, but only for one broker at a time |

${brokerKeys()}

## Keys for one listener

${listenerKeys()}

## Providers of values

${providerKeys()}

${otherResources()}

## Keys without effect

${keysWithoutEffect()}

## Keys that are ignored

${ignoredKeys()}

## Keys that are refused

${refusedKeys()}

## Environment variables

${environmentVariables()}`
}

/** The keys that change nothing, and those with which a node does not start. */
import { present } from '#foundation/base'
import { brokerConfig, brokerConfigNames, topicConfig, topicConfigNames } from '#kafka/metadata'
import * as foreign from '../../../src/kafka/metadata/configs/checks/foreign-keys.ts'
import { whyWithoutEffect } from '../../../src/kafka/metadata/configs/without-effect.ts'
import { code, table } from '../markdown.ts'
import { asText, codes, defaultOf, valuesOf } from './values.ts'

const IGNORED: Readonly<Record<keyof typeof foreign.ignoredKeys, string>> = {
  otherFeatures: 'features of Apache Kafka that Highwater does not have',
  removed: 'Apache Kafka before 4.0',
  otherPrograms: "Kafka Connect and Confluent Platform, which often share a file with the broker's",
}

export function keysWithoutEffect(): string {
  const declared = [
    ...topicConfigNames.map((key) => ({ key, of: 'topic', definition: topicConfig(key) })),
    ...brokerConfigNames.map((key) => ({ key, of: 'broker', definition: brokerConfig(key) })),
  ]
  const byReason = Map.groupBy(declared, ({ key }) => whyWithoutEffect(key))
  const rows = [...byReason].flatMap(([reason, keys]) =>
    reason === undefined
      ? []
      : keys.map(({ key, of, definition }) => {
          const known = present(definition, key)
          return [code(key), of, valuesOf(known), defaultOf(key, known), reason]
        }),
  )
  return `A node checks the values of these keys, and [says that they change nothing](../operations/configuration.md#settings-without-effect).

${table(['key', 'of', 'values', 'default', 'why'], rows)}`
}

export function ignoredKeys(): string {
  const rows = Object.entries(foreign.ignoredKeys).map(([whose, keys]) => [
    IGNORED[whose as keyof typeof IGNORED],
    codes(keys.map((key) => key.replace(/\.$/, '.*'))),
  ])
  return `A node takes any value for these broker keys, and names them in one warning. \`*\` stands for every key that begins so and is not listed above. A few are [refused](#keys-that-are-refused) where they would matter.

${table(['keys of', 'keys'], rows)}`
}

export function refusedKeys(): string {
  const byReason = Map.groupBy(Object.entries(foreign.refusedKeys), ([, reason]) => reason)
  const rows = Array.from(byReason, ([reason, entries]) => [
    codes(entries.map(([key]) => key)),
    asText(reason),
  ])
  return `A node [does not start](../operations/configuration.md#keys-that-are-refused) if one of these has a value. Those that name no class come from variables of Bitnami's image, such as \`ALLOW_PLAINTEXT_LISTENER=no\`.

${table(['key', 'why'], rows)}

Others are refused only in some cases:

| key | when |
|---|---|
| \`zookeeper.connect\` | without \`process.roles\`: see [From ZooKeeper](../operations/configuration.md#from-zookeeper) |
| \`log.dirs\`, \`metadata.log.dir\` | on a new broker, if one directory lies inside a directory of \`log.dirs\`. Apache Kafka takes every folder there for a partition, and would not start on these directories again |
| \`ssl.engine.factory.class\`, \`security.providers\` | with TLS, if they name a Java class other than the default |
| any key | if its value has a placeholder that its [provider](#providers-of-values) cannot fill in |`
}

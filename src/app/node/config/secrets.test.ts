/** What a node says about its configuration repeats nothing that can be a secret. */
import { expect, test } from 'vitest'
import { readNodeConfig } from './node-config.ts'
import { fromCommandLine, fromFile } from './server-properties.ts'

function messagesOf(file: string, ...set: string[]): string {
  try {
    return readNodeConfig([fromFile(file), fromCommandLine(set)]).warnings.join('\n')
  } catch (error) {
    return String(error)
  }
}

test('the lines of a PEM key that was pasted without backslashes are only counted', () => {
  const pem = '-----BEGIN PRIVATE KEY-----\nMIGcanary/1+a\ncanary==\n-----END PRIVATE KEY-----'
  expect(messagesOf(`ssl.keystore.key=${pem}\nmy.key=1`).split('\n')).toEqual([
    expect.stringMatching(/^Ignoring 3 entries after ssl.keystore.key .* backslash$/),
    'Ignoring my.key: no such key',
  ])
})

test.each([
  'ssl.key.password=\n  canary',
  'ssl.key.password=\n  my.canary',
  'sasl.oauthbearer.client.credentials.client.secret=\neyJcanary.eyJcanary.canary=',
  'console.schema.registry.url=https://user:canary@registry',
  `console.schema.registry.url=https://user:can@ry/${'canary'.repeat(30)}@registry`,
  'console.schema.registry.url=https://registry/?token=canary',
  'http.listener=https://user:canary@host:9644',
  'http.listener=user:canary@host:9644',
  'listeners=SASL_SSL://user:canary@host:9092',
  'advertised.listeners=SASL_SSL://user:canary@host:9092',
  'node.id=1\nprocess.roles=broker\ncontroller.quorum.bootstrap.servers=user:canary@host:9093',
  'zookeeper.connect=user:canary@host:2181',
  'num.partitions=3\\\nssl.key.password=a canary',
  'http.listener=:1 \\\nssl.key.password=canary',
  'num.partitions=3 sasl.jaas.config=M required user_a="canary";',
  'num.partitions=-----BEGIN PRIVATE KEY-----canary',
])('%j', (file) => {
  const told = messagesOf(file)
  expect(told).not.toBe('')
  expect(told).not.toMatch(/canary|ry\/can/)
})

test.each(['canary', '=canary', 'ssl.key.password canary'])('--set %j', (setting) => {
  expect(messagesOf('', 'a=b', setting)).toMatch(/^(?!.*canary).*--set.*key=value/)
})

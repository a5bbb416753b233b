/**
 * The roles of a store under Apache Kafka's authorizer.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest'

import { openStore } from '#libraries/replicated-log/package'
import type { Outbox } from '#libraries/replicated-log/package'
import { ApacheNode } from '../../harness/apache.ts'
import { highwater } from '../../harness/cli.ts'
import { freePorts } from '../../harness/processes.ts'

test('a store goes from topic to topic through a timer, with its role and one permission on each topic', async () => {
  const [admin, users, controller] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`) as [
    string,
    string,
    string,
  ]
  const listeners = `PLAINTEXT://${admin},USERS://${users}`
  const node = await ApacheNode.create({
    listeners: `${listeners},CONTROLLER://${controller}`,
    'advertised.listeners': listeners,
    'controller.quorum.voters': `1@${controller}`,
    'listener.security.protocol.map':
      'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.users.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  })
  await node.start()
  const command = async (line: string, stdin = ''): Promise<string> => {
    const { code, stdout, stderr } = await highwater([...line.split(' '), '-b', admin], { stdin })
    expect(code, stderr).toBe(0)
    return stdout
  }
  for (const topic of ['in', 'out']) await command(`topic create ${topic}`)
  for (const flags of [
    '--log relay --role write,create',
    '--topic in --operation read',
    '--topic out --operation write',
  ])
    await command(`acl create --allow User:alice ${flags}`)
  await command('produce in', 'a\n')

  const events: string[] = []
  const store = await openStore<{ results: Outbox<string> }>('relay', {
    brokers: [users],
    sasl: { mechanism: 'PLAIN', username: 'alice', password: 'secret' },
    tables: [],
    inboxes: {
      in: (tx, { value, timestampMs }) =>
        void tx.send('results', String(value), { at: timestampMs }),
    },
    outboxes: { results: { topic: 'out' } },
    onEvent: ({ message }) => void events.push(message),
  })
  const outcome = async () => [
    await command('consume out --exit'),
    events.filter((it) => /AUTHORIZ/.test(it)),
  ]
  await expect.poll(outcome).toEqual(['"a"\n', []])
  await store.close()
  await node.kill()
})

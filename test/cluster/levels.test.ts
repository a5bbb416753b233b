/** The levels of Apache Kafka 4.4, as an operator reaches them with the `highwater` command. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { highwater } from '../harness/cli.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import type { InProcessNode } from '../harness/in-process-node.ts'

let node: InProcessNode

/** What the command prints, on either stream. */
async function said(line: string, code = 0): Promise<string> {
  const env = { HIGHWATER_BOOTSTRAP: `127.0.0.1:${node.port('PLAINTEXT')}` }
  const ended = await highwater(line.split(' '), { env })
  expect(ended, ended.stderr).toMatchObject({ code })
  return ended.stdout + ended.stderr
}

beforeAll(async () => {
  node = await startInProcess({
    listeners: 'PLAINTEXT://127.0.0.1:0',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  })
})

afterAll(() => node.stop())

test('feature list shows the levels that can be raised', async () => {
  const list = await said('feature list')
  expect(list).toMatch(/^eligible\.leader\.replicas\.version +0 +0 +1$/m)
  expect(list).toMatch(/^metadata\.version +30 \(4\.3-IV0\) +7 \(3\.3-IV3\) +33 \(4\.4-IV2\)$/m)
})

test('a DENY for a range needs an upgrade, and then keeps the client out', async () => {
  await said('topic create orders')
  const deny = 'acl create --deny User:* --operation all --topic orders --host'
  expect(await said(`${deny} 127.0.0.0/33`, 2)).toContain('wanted a range such as 10.0.0.0/8')
  expect(await said(`${deny} 127.0.0.0/8`, 1)).toContain(
    "'highwater feature upgrade metadata.version=4.4-IV1'",
  )
  await said('feature upgrade metadata.version=4.4')
  await said('acl create --allow User:* --operation all --topic orders --host 127.0.0.0/24')
  expect(await said('topic list')).toContain('orders')
  await said(`${deny} 127.0.0.0/8`)
  expect(await said('topic list')).not.toContain('orders')
})

test('quorum unregister refuses a voter and an unknown controller', async () => {
  await said('feature upgrade metadata.version=4.4')
  expect(await said('quorum unregister 1', 2)).toContain('it still votes')
  expect(await said('quorum unregister 9', 1)).toContain('Controller 9 is not registered')
})

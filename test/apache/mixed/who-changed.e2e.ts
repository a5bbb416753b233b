/**
 * The log names who changed what beside Apache Kafka's nodes.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest'

import { createTopic } from '#client/admin'
import { testsApache } from '../../harness/broker.ts'
import { highwater } from '../../harness/cli.ts'
import { connectTo } from '../../harness/client.ts'
import { asHighwater, nodesWithOneController } from './one-controller.ts'

async function change(bootstrap: string): Promise<void> {
  for (const line of ['topic create a', 'config set topic a retention.ms=123456789']) {
    const { code, stderr } = await highwater([...line.split(' '), '-b', bootstrap])
    expect(code, stderr).toBe(0)
  }
}

if (!testsApache) {
  test("a broker under Apache Kafka's controller logs changes and automatic creations", async () => {
    const [apache, second] = await nodesWithOneController()
    const ours = await asHighwater(second)
    for (const node of [apache, ours]) await node.start()
    await change(ours.bootstrap)
    await highwater(['produce', 'used', '-b', ours.bootstrap], { stdin: 'x\n' })
    await ours.child.waitForOutput(/highwater-cli.*created topic \\"used\\".*automatic/, 60_000)
    expect(ours.child.stderr.match(/"change\.\w+"/g)).toHaveLength(3)
    for (const node of [ours, apache]) await node.stop()
  })

  test('a controller logs the changes that a broker of Apache Kafka forwards', async () => {
    const [first, apache] = await nodesWithOneController()
    const ours = await asHighwater(first)
    for (const node of [ours, apache]) await node.start()
    const connection = await connectTo(apache.bootstrap)
    await createTopic(connection, { name: 'a' }).finally(() => connection.close())
    await ours.child.waitForOutput(/change\.topic.*127\.0\.0\.1.*created topic \\"a\\"/, 60_000)
    for (const node of [apache, ours]) await node.stop()
  })
}

/** What happens to pods: lost hosts, new addresses, a lost volume. */
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'

import { describeQuorum } from '#client/admin'
import { TOPICS, VOTERS } from './changes.ts'
import { CORE } from './control-plane.ts'
import { Load } from './load.ts'
import type { Release } from './release.ts'

/** Needs a fourth node. It comes back last, with the only current copy of a partition. */
export async function killAllAndStart(release: Release): Promise<void> {
  const { kubelet } = release.kubernetes
  await release.withClient((client) => client.createTopic('lonely', { assignments: [[3, 2]] }))
  await release.withClient((client) => client.mustWrite('lonely', 'kept'))
  await kubelet.loseHosts(release.podName(2))
  await release.withClient((client) => client.whenInSync('lonely', [3]))
  await kubelet.loseHosts(...[0, 1, 3].map((id) => release.podName(id)))

  for (const id of VOTERS) kubelet.held.delete(release.podName(id))
  await release.whenReady(...VOTERS)
  await release.withClient(async (client) => {
    assert.equal((await client.state('lonely')).leader, -1)
    for (const topic of TOPICS) await client.mustWrite(topic, 'after the stop')
  })
  kubelet.held.clear()
  await release.whenHealthy()
  await release.whenRolledOut()
  assert.deepEqual(await release.withClient((client) => client.read('lonely')), ['kept'])
}

/** The quorum's leader comes back at another address, while its name still has the old one. */
export async function moveBehindStaleName(release: Release): Promise<void> {
  const { kubelet } = release.kubernetes
  const { leaderId } = await release.withClient(describeQuorum)
  const others = VOTERS.filter((id) => id !== leaderId).map((id) => release.pod(id))
  const startCounts = () => others.map(({ processes }) => processes.length)
  const before = startCounts()
  await release.withClient(async (client) => {
    const load = new Load(client, TOPICS)
    try {
      await load.whenWriting()
      kubelet.isDnsFrozen = true
      await kubelet.loseHosts(release.podName(leaderId))
      kubelet.held.clear()
      await release.whenReady(leaderId)
      kubelet.isDnsFrozen = false
      await release.whenHealthy()
      // The others must now fetch from it, at its new address.
      await release.highwater(['topic', 'elect-leaders', '--all'])
      const topic = `orders-${leaderId}`
      await release.until('its lead', async () => (await client.state(topic)).leader === leaderId)
      await load.whenWriting()
      await client.whenInSync(topic, VOTERS)
    } finally {
      kubelet.isDnsFrozen = false
      await load.stop()
    }
    await load.checkNothingIsLost()
  })
  assert.deepEqual(startCounts(), before)
}

/** Follows 'Replace a lost volume' in docs/operations/kubernetes.md. */
export async function replaceLostVolume(release: Release): Promise<void> {
  const { plane, runtime, kubelet } = release.kubernetes
  const evict = (id: number): Promise<string> => {
    const metadata = { name: release.podName(id) }
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata }
    return plane.call('POST', `${CORE}/pods/${metadata.name}/eviction?dryRun=All`, eviction)
  }
  await release.withClient((client) => client.mustWrite('orders-1', 'before the loss'))
  await kubelet.loseHosts(release.podName(1))
  rmSync(runtime.folderOfClaim(`data-${release.podName(1)}`), { recursive: true })
  const allow = (method: string, path: string, uid: string) =>
    plane.call(method, path, { metadata: { name: `${release.name}-replace` }, data: { uid } })
  await allow('POST', `${CORE}/configmaps`, 'that of an earlier pod')
  kubelet.held.clear()

  const { pod, processes } = release.pod(1)
  await release.until('a refusal', () =>
    processes.some((it) => /has lost its data/.test(it.stderr)),
  )
  await assert.rejects(evict(0), /429 .*disruption budget/s)

  await allow('PUT', `${CORE}/configmaps/${release.name}-replace`, pod.metadata.uid)
  await release.whenRolledOut()
  await release.whenHealthy()
  await release.until('a budget of one pod', async () => (await evict(0)) !== '')
  await release.highwater(['topic', 'elect-leaders', '--all'])
  await release.withClient(async (client) => {
    await release.until('its lead', async () => (await client.state('orders-1')).leader === 1)
    assert.ok((await client.read('orders-1')).includes('before the loss'))
  })
}

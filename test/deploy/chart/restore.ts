/** Follows 'Restore' in docs/operations/kubernetes.md. A claim that all pods share stands in for the bucket. */
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'

import { runOk } from '../../harness/processes.ts'
import { isAllArchived, readPrepared } from '../prepared.ts'
import { CORE, NAMESPACE } from './control-plane.ts'
import { Release } from './release.ts'
import type { Kubernetes } from './release.ts'

const JOBS = `/apis/batch/v1/namespaces/${NAMESPACE}/jobs`
const IDS = [0, 1, 2, 3]

/** The fourth node is only a broker. */
export async function restoreAfterLoss(kubernetes: Kubernetes): Promise<void> {
  const { plane, runtime, kubelet } = kubernetes
  const release = new Release(kubernetes, 'saved')
  const stringData = { key: Buffer.alloc(32, 7).toString('base64') }
  await plane.call('POST', `${CORE}/secrets`, { metadata: { name: 'archive' }, stringData })
  await release.helm('install', {
    replicas: IDS.length,
    backup: { url: 'file:///backups', encryptionSecret: 'archive' },
    settings: { 'backup.interval.ms': 500 },
    volumes: [{ name: 'backups', persistentVolumeClaim: { claimName: 'backups' } }],
    volumeMounts: [{ name: 'backups', mountPath: '/backups' }],
  })
  await release.whenRolledOut()
  const exec = async (...args: string[]): Promise<string> => {
    const { pod, place } = release.pod(0)
    const line = await runtime.commandLine(pod, ['highwater', ...args])
    const [program = '', ...rest] = [...place.within, ...line]
    return (await runOk(program, rest)).stdout
  }
  const archive = await release.withClient(async (client) => {
    await client.createTopic('everywhere', { assignments: [[0, 1, 2]] })
    await client.createTopic('lonely', { assignments: [[3]] })
    for (const topic of ['everywhere', 'lonely']) await client.mustWrite(topic, 'archived')
    return (await client.metadata([])).clusterId ?? ''
  })
  await release.until('the backup', async () =>
    isAllArchived(await exec('backup', 'status', '--json')),
  )

  await kubelet.loseHosts(...IDS.map((id) => release.podName(id)))
  for (const id of IDS)
    rmSync(runtime.folderOfClaim(`data-${release.podName(id)}`), { recursive: true })
  kubelet.held.clear()
  await release.whenReady(...IDS)

  const { clusterId, point } = readPrepared(
    await exec('backup', 'restore', '--archive', archive, '--prepare'),
  )
  await release.helm('upgrade', { restoredClusterId: clusterId, restore: { archive, point } })
  await release.until('the Jobs', async () => {
    const { items } = await plane.get<{ items: { status: { succeeded?: number } }[] }>(JOBS)
    return items.filter(({ status }) => status.succeeded === 1).length === IDS.length
  })
  await release.helm('upgrade', { restore: {} })
  await release.whenRolledOut()
  await release.withClient(async (client) => {
    assert.equal((await client.metadata([])).clusterId, clusterId)
    for (const topic of ['everywhere', 'lonely'])
      assert.deepEqual(await client.read(topic), ['archived'])
  })
  await release.helm('upgrade', { replicas: 0 })
  await release.whenRolledOut()
}

/** Archives are restored, and the log or cluster that wrote one continues it. */
import { mkdirSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

import { nodeIo, nodeOpenObjectStore } from '#foundation/io'
import { ArchiveReader } from '#storage/archive'
import { stampOf } from '../../../src/storage/archive/format/stamps.ts'
import { eventually } from '../../harness/eventually.ts'
import { pack } from '../files.ts'
import { withNode } from '../node.ts'
import type { SampleNode } from '../node.ts'
import { load } from '../release.ts'
import type { Scene, Story } from '../release.ts'
import { contentsOf, fillLog } from './logs.ts'

const encryptionKey = '5a'.repeat(32)

const storeOf = ({ folder }: Scene) => join(folder, 'store')
const urlOf = (scene: Scene) => pathToFileURL(storeOf(scene)).href

export const logBackup: Story = {
  since: 3,
  async write(scene) {
    mkdirSync(storeOf(scene))
    const log = await (await load(scene, 'embedded')).openLog(join(scene.folder, 'log'))
    const { startBackup } = await load(scene, 'archive/embedded')
    await fillLog(log)
    const backup = await startBackup(log, { url: urlOf(scene), encryptionKey })
    await backup.archiveNow()
    await log.commit('in the second point')
    await backup.close()
    await log.close()
  },
  async ask(scene) {
    const { openLog } = await load(scene, 'embedded')
    const { listPoints, restoreLog, startBackup, verifyArchive } = await load(
      scene,
      'archive/embedded',
    )
    const store = { url: urlOf(scene), encryptionKey }
    const restore = async (name: string) => {
      await restoreLog(join(scene.folder, name), store)
      const log = await openLog(join(scene.folder, name))
      const contents = await contentsOf(log)
      await log.close()
      return contents
    }
    const points = await listPoints(store)
    const { problems } = await verifyArchive(store)
    const restored = await restore('first')
    const log = await openLog(join(scene.folder, 'log'))
    const backup = await startBackup(log, store)
    await log.commit('new')
    await backup.close()
    await log.close()
    return { points, problems, restored, continued: await restore('second') }
  },
}

/** Runs a node until its backup has `value` in the topic `orders`. */
function archive(scene: Scene, value: string, prepare?: (node: SampleNode) => Promise<void>) {
  const settings = { 'backup.url': urlOf(scene), 'backup.interval.ms': '1000' }
  const work = async (node: SampleNode) => {
    await prepare?.(node)
    await node.client.mustWrite('orders', value)
    await eventually(`a pack with "${value}"`, () => {
      return (
        Object.values(pack(storeOf(scene))).some((file) => file?.[1].includes(value)) || undefined
      )
    })
  }
  return withNode(scene, settings, work, { hasFixedId: true })
}

/** No command shows a stamp, and an archive whose stamp is not found is still continued. So this asks the sources. */
async function ancestryOf(scene: Scene, id: string): Promise<object> {
  const store = await nodeOpenObjectStore({ url: urlOf(scene), s3: {} }, () => {})
  const reader = await ArchiveReader.open(nodeIo(), store, { id })
  const point = await reader.findNewest(() => true)
  return { forkCause: reader.identity.forkCause, stamp: point && stampOf(point) }
}

export const clusterBackup: Story = {
  since: 3,
  async write(scene) {
    mkdirSync(storeOf(scene))
    if (scene.format >= 4) {
      await archive(scene, 'in the first line', ({ client }) => client.createTopic('orders'))
      rmSync(join(scene.folder, 'data'), { recursive: true })
    }
    await archive(scene, 'not yet read', async ({ client, cli }) => {
      await client.createTopic('orders')
      await client.mustWrite('orders', 'read')
      await cli('consume orders --group billing --count 1')
    })
  },
  async ask(scene) {
    const line = readdirSync(storeOf(scene)).sort().at(-1) ?? ''
    const data = join(scene.folder, 'restored')
    const ancestry = scene.format >= 4 ? await ancestryOf(scene, line) : {}
    const chosen = scene.format >= 4 ? ['--archive', line] : []
    await scene.command('backup', 'restore', '--from', urlOf(scene), '--data', data, ...chosen)
    const restored = await withNode(scene, { 'log.dirs': data }, async ({ client, cli }) => {
      await client.mustWrite('orders', 'new')
      return {
        orders: await client.read('orders'),
        unread: await cli('consume orders --group billing --exit'),
      }
    })
    await archive(scene, 'continued')
    return { ...ancestry, restored, lines: readdirSync(storeOf(scene)).sort() }
  },
}

/** The archive notes that it has copied the topic after its erasure, and the cluster that it has erased. */
export const erasedBackup: Story = {
  since: 10,
  async write(scene) {
    mkdirSync(storeOf(scene))
    await archive(scene, 'before the erasure', async ({ client, cli }) => {
      await client.createTopic('orders')
      await client.createTopic('people', { configs: { 'cleanup.policy': 'compact' } })
      await cli('produce people -K :', 'ada:secret\nbob:kept\n')
    })
    await archive(scene, 'after the erasure', async ({ cli }) => {
      await cli('produce people -K : -Z', 'ada:\n')
      await cli('topic erase people --yes')
    })
  },
  async ask(scene) {
    await archive(scene, 'continued')
    const data = join(scene.folder, 'restored')
    await scene.command('backup', 'restore', '--from', urlOf(scene), '--data', data)
    const restored = await withNode(scene, { 'log.dirs': data }, async ({ client, cli }) => ({
      orders: await client.read('orders'),
      people: await cli('consume people --exit -Z -f %o:%k=%s,'),
    }))
    return { restored, lineCount: readdirSync(storeOf(scene)).length }
  },
}

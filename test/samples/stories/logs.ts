/** Plain logs: records, snapshots, the journal, shared batches, fencing and moves. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'

import type { Log, LogRecord } from '#libraries/embedded-log'
import type { ReplicatedLog } from '#libraries/replicated-log'
import { leaveToJournal, pack, unpack } from '../files.ts'
import { withNode } from '../node.ts'
import { listOf, load, refusalOf, WRITTEN_MS } from '../release.ts'
import type { Story } from '../release.ts'

/** Leaves a log that begins at offset 1, with a snapshot at 2. */
export async function fillLog(log: Log): Promise<void> {
  await log.commit('trimmed')
  await log.commit('grüße')
  const headers = [{ key: 'by', value: Buffer.from('till') }]
  await log.commit({ key: 'key', value: null, headers, timestampMs: WRITTEN_MS })
  await log.saveSnapshot({ offset: 2, data: Buffer.from('the state at 2') })
  await log.truncateBefore(1)
}

export async function contentsOf(
  log: Log | Pick<ReplicatedLog, 'loadSnapshot' | 'iterate' | 'start' | 'end'>,
) {
  const snapshot = await log.loadSnapshot()
  return {
    start: log.start,
    end: log.end,
    snapshot: snapshot && `${snapshot.offset}: ${String(snapshot.data)}`,
    records: await listOf(log.iterate(log.start), textOf),
  }
}

function textOf({ offset, key, value, headers, timestampMs }: LogRecord): string {
  const pairs = headers.map((it) => `${it.key}=${String(it.value)}`)
  return [offset, String(value), ...(key === null ? [] : [key, timestampMs]), ...pairs].join(' ')
}

export const closedLog: Story = {
  since: 1,
  async write(scene) {
    const { openLog } = await load(scene, 'embedded')
    for (const compression of ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'] as const) {
      const log = await openLog(scene.folder, { compression })
      await (log.end === 0 ? fillLog(log) : log.commit(compression.repeat(12)))
      await log.close()
    }
    // From format 6 on, these share a batch, which must tell where each commit ends.
    const log = await openLog(scene.folder)
    const pair = () =>
      scene.format < 6 ? log.appendAll(['b', 'c']).durable : log.commitAll(['b', 'c'])
    await Promise.all([log.commit('a'), pair(), log.commit('d')])
    await log.close()
  },
  async ask(scene) {
    const { openLog } = await load(scene, 'embedded')
    let log = await openLog(scene.folder)
    const found = await contentsOf(log)
    const cutInsideCommit = await refusalOf(log.truncateFrom(log.end - 2))
    await log.truncateFrom(log.end - 1)
    await log.commit('new')
    await log.close()
    log = await openLog(scene.folder)
    const laterEnd = (await contentsOf(log)).records.slice(-4)
    await log.close()
    return { found, cutInsideCommit, laterEnd }
  },
}

export const killedLog: Story = {
  since: 1,
  async write(scene) {
    const log = await (await load(scene, 'embedded')).openLog(scene.folder)
    // The journal is prepared in the background.
    for (let index = 0; index < 100; index++)
      await Promise.all([log.commit(`${index}`), setTimeout(5)])
    const files = pack(scene.folder)
    await log.close()
    rmSync(scene.folder, { recursive: true })
    unpack(files, scene.folder)
    if (scene.format >= 3) leaveToJournal(scene.folder, 'log-0')
  },
  async ask(scene) {
    const log = await (await load(scene, 'embedded')).openLog(scene.folder)
    await log.commit('new')
    const values = await listOf(log.iterate(0), ({ value }) => String(value))
    await log.close()
    return { values: values.join(' ') }
  },
}

export const replicatedLog: Story = {
  since: 5,
  write: (scene) =>
    withNode(scene, {}, async ({ brokers }) => {
      for (const name of ['moved', 'returned']) {
        const log = await (await load(scene, 'embedded')).openLog(join(scene.folder, name))
        await fillLog(log)
        await log.close()
        await scene.command('log', 'move', join(scene.folder, name), '--to', name, '-b', brokers)
      }
      // The log stores this path, which names the sample's folder on any Linux.
      await scene.command('log', 'move', '/proc/self/cwd/back', '--from', 'returned', '-b', brokers)
      const { openLog } = await load(scene, 'replicated/package')
      const log = await openLog('moved', { brokers, exclusive: true })
      await log.commit('on the cluster')
      await log.close()
    }),
  ask: (scene) =>
    withNode(scene, {}, async ({ brokers }) => {
      const embedded = await load(scene, 'embedded')
      const { openLog } = await load(scene, 'replicated/package')
      const log = await openLog('moved', { brokers, exclusive: true })
      await log.commit('new')
      const moved = await contentsOf(log)
      await log.close()
      return {
        moved,
        directoryThatItLeft: await refusalOf(embedded.openLog(join(scene.folder, 'moved'))),
        topicThatItLeft: await refusalOf(openLog('returned', { brokers })),
      }
    }),
}

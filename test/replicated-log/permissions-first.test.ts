/**
 * An operation of several steps checks its permissions before the first.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { checkError } from '#client'
import { askCoordinator, describeTopics } from '#client/admin'
import { commitOffsets, listStartAndEndOffsets, outsider } from '#client/offsets'
import { openStateMachine } from '#libraries/embedded-log'
import { deleteQueue } from '../../src/libraries/queue/admin/queues.ts'
import { layoutOf } from '../../src/libraries/queue/storage/layout.ts'
import { moveToCluster, moveToDirectory } from '../../src/libraries/replicated-log/move/move.ts'
import { byDepth } from '../harness/depth.ts'
import { LIST } from './log-world.fixture.ts'
import {
  onTopics,
  programPermissions,
  restorePermissions,
  PermissionsWorld,
} from './permissions-world.fixture.ts'

interface Operation {
  readonly title: string
  /** As the manual lists them. */
  readonly permissions: (name: string) => string[]
  /** Resolves with the operation itself. */
  readonly prepare: (world: PermissionsWorld, name: string) => Promise<() => Promise<unknown>>
  readonly hasBackup?: boolean
}

async function fill(list: {
  commit(item: string): Promise<unknown>
  snapshot(): Promise<unknown>
  openReader(name: string): Promise<unknown>
  close(): Promise<void>
}) {
  for (const item of ['a', 'b', 'c']) await list.commit(item).then(() => list.snapshot())
  await list.openReader('reader')
  await list.close()
}

async function finishOneJob(world: PermissionsWorld, name: string): Promise<void> {
  const queue = await world.open(name)
  await queue.add('job')
  await new Promise((resolve) => queue.work(resolve))
  await queue.close()
}

const queueTopics = (name: string): string[] => [name, `${name}.delayed`, `dlq.${name}`]
const queuePermissions = (name: string, onGroups: string): string[] => [
  ...onTopics('DESCRIBE DESCRIBE_CONFIGS DELETE', ...queueTopics(name)),
  `DESCRIBE_CONFIGS GROUP ${name}`,
  ...[name, `${name}.delayed`].flatMap((it) => [`DESCRIBE GROUP ${it}`, `${onGroups} GROUP ${it}`]),
]

const OPERATIONS: readonly Operation[] = [
  {
    title: 'log move --to',
    permissions: programPermissions,
    async prepare(world, name) {
      const { io, path } = world.moveOptions(`/${name}`)
      await fill(await openStateMachine(path, { ...LIST, io, journalBytes: 0 }))
      return () => moveToCluster(world.moveOptions(path, name))
    },
  },
  {
    title: 'log move --from',
    permissions: (name) => [...programPermissions(name), ...onTopics('ALTER_CONFIGS', name)],
    async prepare(world, name) {
      await fill(await world.openList({}, name))
      return () => moveToDirectory(world.moveOptions(`/${name}`, name))
    },
  },
  {
    title: 'log delete',
    permissions: programPermissions,
    async prepare(world, name) {
      await world.commit('a', name)
      return () => world.deleteLog(name)
    },
  },
  {
    title: "a machine's erase",
    permissions: programPermissions,
    async prepare(world, name) {
      await world.commit('a', name)
      return async () => {
        const list = await world.openList({}, name)
        await list.erase()
        await list.close()
      }
    },
  },
  {
    title: 'backup restore --log',
    permissions: (name) => [...restorePermissions(name), 'READ GROUP audit'],
    hasBackup: true,
    async prepare(world, name) {
      await world.commit('a', name)
      await askCoordinator(world.client(), 'audit', async (node) => {
        const offset = {
          topic: `${name}.meta`,
          partition: 0,
          offset: 1,
          leaderEpoch: -1,
          metadata: '',
        }
        for (const { errorCode } of await commitOffsets(node, outsider('audit'), [offset]))
          checkError(errorCode, 'commit')
      })
      const timeMs = await world.backedUpMs()
      await world.deleteLog(name)
      return () => world.restoreLog(timeMs, name)
    },
  },
  {
    title: 'backup restore --queue',
    permissions: (name) => [
      `READ GROUP ${name}`,
      `ALTER_CONFIGS GROUP ${name}`,
      `READ GROUP ${name}.delayed`,
      'ALTER CLUSTER kafka-cluster',
      ...onTopics('CREATE READ WRITE DESCRIBE_CONFIGS ALTER_CONFIGS', ...queueTopics(name)),
      ...onTopics('DESCRIBE', ...['', '.meta', '.history'].map((it) => `${name}.queue-state${it}`)),
    ],
    hasBackup: true,
    async prepare(world, name) {
      await finishOneJob(world, name)
      const timeMs = await world.backedUpMs()
      await deleteQueue(world.client(), layoutOf(name))
      await world.sleep(100)
      return () => world.restoreLog(timeMs, name, 'queue')
    },
  },
  {
    title: 'queue delete',
    permissions: (name) => [...queuePermissions(name, 'DELETE'), `ALTER_CONFIGS GROUP ${name}`],
    async prepare(world, name) {
      await finishOneJob(world, name)
      return () => deleteQueue(world.client('alice'), layoutOf(name))
    },
  },
  {
    title: "a queue's erase",
    permissions: (name) => [
      ...queuePermissions(name, 'READ'),
      ...onTopics('WRITE', ...queueTopics(name)),
      ...onTopics('READ', name, `${name}.delayed`),
      ...onTopics('READ', ...['', '.meta', '.history'].map((it) => `${name}.queue-state${it}`)),
    ],
    async prepare(world, name) {
      await finishOneJob(world, name)
      return async () => {
        const queue = await world.open(name, {}, world.client('alice'))
        try {
          await queue.erase()
        } finally {
          await queue.close()
        }
      }
    },
  },
]

/** The topics of a log or a queue with their offsets, and the marker of a move. */
async function footprint(world: PermissionsWorld, name: string): Promise<unknown[]> {
  const client = world.client()
  const topics = (await describeTopics(client, null)).filter((it) => it.name.includes(name))
  const offsets = await listStartAndEndOffsets(
    client,
    topics.flatMap((it) => it.partitions),
  )
  await client.end()
  const hasMarker = world.host.process('look').io.disk.exists(`/${name}/highwater.move`)
  return [world.node(1).running.metadata.image.topics.size, offsets, hasMarker]
}

test.for(OPERATIONS.slice(0, byDepth(4, 4, Infinity)))(
  'without any one of its permissions, $title succeeds or changes nothing, and with all it succeeds',
  ({ permissions, prepare, hasBackup = false }) =>
    PermissionsWorld.with(
      async (world) => {
        let count = 0
        const begin = async () => {
          const name = `log-${count++}-`
          await world.allowOnly(programPermissions(name))
          return { name, operate: await prepare(world, name), before: await footprint(world, name) }
        }
        let scene = await begin()
        // Other permissions imply DESCRIBE, so leaving it out shows nothing.
        for (const [index, permission] of permissions('log').entries()) {
          if (permission.startsWith('DESCRIBE ')) continue
          await world.allowOnly(permissions(scene.name).toSpliced(index, 1))
          const failure = await scene.operate().then(() => null, String)
          if (failure === null) scene = await begin()
          else {
            expect(failure, permission).toMatch(/AUTHORIZATION_FAILED|permissions/)
            expect(await footprint(world, scene.name), `${permission}: ${failure}`).toEqual(
              scene.before,
            )
          }
        }
        await world.allowOnly(permissions(scene.name))
        await scene.operate()
        expect(await footprint(world, scene.name)).not.toEqual(scene.before)
      },
      { hasBackup },
    )(),
)

/** One simulated node with an authorizer and a backup, whose user `alice` has exactly the permissions that a test gives. */
import { SimStore } from '#foundation/simulated'
import { ANY, patternTypes } from '#kafka/security/acls'
import { ArchiveReader } from '#storage/archive'
import { ReplicatedMachine } from '#libraries/replicated-log'
import { deleteLog, findLog } from '#libraries/replicated-log/inspect'
import { restoreTopics } from '#operations/backup/topic'
import type { MachineSettings } from '../../src/libraries/replicated-log/api.ts'
import type { MoveOptions } from '../../src/libraries/replicated-log/move/move.ts'
import { ask, grant } from '../harness/permissions/requests.ts'
import { QueueWorld } from '../queue/queue-world.fixture.ts'
import { LIST } from './log-world.fixture.ts'
import type { List } from './log-world.fixture.ts'

/** Each operation on each topic, as `READ TOPIC name`. */
export function onTopics(operations: string, ...topics: string[]): string[] {
  return topics.flatMap((topic) => operations.split(' ').map((it) => `${it} TOPIC ${topic}`))
}

/** What the manual gives a program. */
export function programPermissions(name = 'log'): string[] {
  return onTopics('CREATE READ WRITE DELETE DESCRIBE_CONFIGS', name, `${name}.meta`)
}

/** What the manual asks for a restore. */
export function restorePermissions(name = 'log'): string[] {
  const operations = 'CREATE READ WRITE DESCRIBE_CONFIGS ALTER_CONFIGS'
  return ['ALTER CLUSTER kafka-cluster', ...onTopics(operations, name, `${name}.meta`)]
}

export class PermissionsWorld extends QueueWorld {
  /** The machine with the directories. */
  readonly host = this.world.machine('host', { disk: { mayStopLoops: true } })
  readonly #store = new SimStore(this.io.clock)

  /** Runs a test in simulated time. Alice begins with a program's permissions on the log `log`. */
  static with(test: (world: PermissionsWorld) => Promise<void>, { hasBackup = false } = {}) {
    return (): Promise<void> => {
      const world = new PermissionsWorld()
      const node = world.node(1)
      node.openObjectStore = () => Promise.resolve(world.#store.handle(node.process.io.clock))
      const backup = { 'backup.url': 's3://bucket/x', 'backup.interval.ms': '1000' }
      return world.run(async () => {
        await world.start(1, hasBackup ? backup : {})
        await world.allowOnly(programPermissions())
        await test(world)
      })
    }
  }

  async allowOnly(permissions: readonly string[]): Promise<void> {
    const admin = await this.admin()
    const all = {
      resourceTypeFilter: ANY,
      patternTypeFilter: ANY,
      operation: ANY,
      permissionType: ANY,
      resourceNameFilter: null,
      principalFilter: null,
      hostFilter: null,
    }
    await ask(admin, 'DeleteAcls', { filters: [all] })
    const creations = permissions.map((permission) =>
      grant('alice', permission, {
        resourceName: permission.split(' ')[2],
        resourcePatternType: patternTypes.LITERAL,
      }),
    )
    await ask(admin, 'CreateAcls', { creations })
    admin.close()
    await this.sleep(100)
  }

  openList(settings: Partial<MachineSettings<List, string, number>> = {}, name = 'log') {
    return ReplicatedMachine.open(this.client('alice'), name, {
      ...LIST,
      onEvent() {},
      ...settings,
    })
  }

  /** One run of the program. Resolves with all items. */
  async commit(item: string, name = 'log'): Promise<readonly string[]> {
    const list = await this.openList({}, name)
    try {
      await list.commit(item)
      return list.state.items
    } finally {
      await list.close()
    }
  }

  moveOptions(path: string, name = 'log'): MoveOptions {
    return { client: this.client('alice'), name, io: this.host.process('move').io, path }
  }

  async deleteLog(name = 'log'): Promise<void> {
    const client = this.client('alice')
    await deleteLog(client, await findLog(client, name), () => Promise.resolve(true))
    await this.sleep(100)
  }

  /** A time at which the backup has all that was done so far. */
  async backedUpMs(): Promise<number> {
    await this.sleep(3_000)
    const timeMs = this.io.clock.wallMs()
    await this.sleep(1_000)
    return timeMs
  }

  async restoreLog(timeMs?: number, name = 'log', kind: 'log' | 'queue' = 'log'): Promise<void> {
    const reader = await ArchiveReader.open(this.io, this.#store, {})
    await restoreTopics(this.client('alice'), reader, [], {
      owners: [{ kind, name }],
      timeMs,
    })
  }
}

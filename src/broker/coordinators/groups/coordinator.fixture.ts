/** A group coordinator on fake logs, and the requests that tests send to it. */
import {
  FakeClock,
  FakeLog,
  fakeTelemetry,
  fakeTopics,
  NO_HISTORIES,
  settle,
} from '../runtime/fakes.fixture.ts'
import type { Join } from './classic/group.ts'
import { ClassicGroups } from './classic/stored.ts'
import type { GroupCoordinator } from './kind.ts'
import { defaultGroupConfig } from './machine.fixture.ts'
import { groupCoordinator } from './machine.ts'
import type { OffsetCommit } from './offsets/commit.ts'
import type { OffsetFetch } from './offsets/fetch.ts'

export const TOPIC = { name: 't', id: 'zUhHqU_ERA2xxZOFJsHWlA', partitions: [{}, {}] }

/** The options that lead to other brokers. */
export const WITHOUT_SHARE_GROUPS = {
  histories: NO_HISTORIES,
  shareStates: (): never => {
    throw new Error('This test has no share coordinator')
  },
  endOffsetOf: () => Promise.resolve(-1),
}

export class Bench {
  readonly clock = new FakeClock()
  readonly logs = new Map<number, FakeLog>()
  readonly groups: GroupCoordinator
  #random = 0

  constructor(partitionCount = 1) {
    this.groups = groupCoordinator({
      clock: this.clock,
      entropy: {
        randomBytes: (size) => Buffer.alloc(size, ++this.#random),
        random: () => 0,
      },
      telemetry: fakeTelemetry(),
      config: { ...defaultGroupConfig, initialRebalanceDelayMs: 0 },
      commitTimeoutMs: 5_000,
      codec: 'uncompressed',
      partitionCount: () => partitionCount,
      openLog: (partition) => this.log(partition),
      topics: () => fakeTopics(TOPIC),
      ...WITHOUT_SHARE_GROUPS,
    })
  }

  log(partition = 0): FakeLog {
    const log = this.logs.get(partition) ?? new FakeLog()
    this.logs.set(partition, log)
    return log
  }

  async elect(partition = 0, epoch = 1): Promise<this> {
    this.log(partition).currentEpoch = epoch
    this.groups.onElected(partition, epoch)
    await settle()
    return this
  }
}

export const groupIdsOf = (groups: GroupCoordinator) =>
  groups.states().flatMap((state) => [...state.ids()])
export const groupOf = (groups: GroupCoordinator) =>
  groups.states()[0]?.of(ClassicGroups).live.get('g')

export const context = (apiVersion: number) => ({
  apiVersion,
  clientId: 'app',
  session: { clientHost: '127.0.0.1' },
})

export function joinOf(call: Partial<Join> = {}): Join {
  return {
    groupId: 'g',
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 60_000,
    memberId: '',
    groupInstanceId: null,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: Buffer.from('x') }],
    reason: null,
    ...call,
  }
}

export function commitOf(
  topics: OffsetCommit['topics'],
  call: Partial<OffsetCommit> = {},
): OffsetCommit {
  return {
    groupId: 'g',
    generationIdOrMemberEpoch: -1,
    memberId: '',
    groupInstanceId: null,
    retentionTimeMs: -1,
    topics,
    ...call,
  }
}

export function partition(partitionIndex: number, committedOffset = 7) {
  return { partitionIndex, committedOffset, committedLeaderEpoch: -1, committedMetadata: '' }
}

export function fetchOf(call: Partial<OffsetFetch>): OffsetFetch {
  return { groupId: '', topics: [], groups: [], requireStable: false, ...call }
}

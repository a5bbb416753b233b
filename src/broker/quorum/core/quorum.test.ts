import { describe, expect, it } from 'vitest'
import { afterSnapshot, emptyLog, withBatch } from './log-shape.ts'
import { initialState, nextTickMs, step } from './quorum.ts'
import type { Step } from './quorum.ts'
import type { QuorumEffect, QuorumEvent, QuorumState } from './state.ts'
import type { Voter } from './voters.ts'

const self = { id: 1, directoryId: 'QQQQQQQQQQQQQQQQQQQQQQ' }
const endpoint = { name: 'CONTROLLER', host: 'localhost', port: 9093 }
const own: Voter = { ...self, endpoints: [endpoint], kraftVersionMin: 0, kraftVersionMax: 1 }
const second: Voter = { ...own, id: 2, directoryId: 'RRRRRRRRRRRRRRRRRRRRRQ' }
const third: Voter = { ...own, id: 3, directoryId: 'SSSSSSSSSSSSSSSSSSSSSQ' }
const NO_LEADER = { errorCode: 0, leaderId: null, leaderEndpoint: null }

interface Options extends Partial<Parameters<typeof initialState>[0]> {
  readonly voters?: readonly Voter[]
  readonly kraftVersion?: number
}

function replica({ voters = [own], kraftVersion = 1, ...overrides }: Options = {}): QuorumState {
  const controlState =
    kraftVersion === 0 ? { kraftVersion, voters: null } : { kraftVersion, voters }
  return initialState({
    self,
    selfEndpoints: [endpoint],
    staticVoters: voters,
    log: emptyLog,
    controlHistory: [{ offsetEnd: 0, controlState }],
    ...overrides,
  })
}

function run(state: QuorumState, ...events: QuorumEvent[]): Step {
  return runAt(0, state, ...events)
}

function runAt(nowMs: number, state: QuorumState, ...events: QuorumEvent[]): Step {
  let last: Step = { state, effects: [] }
  for (const event of events) last = step(last.state, event, { nowMs, random: 0 })
  return last
}

function appended(epoch: number, offsetEnd: number): QuorumEvent {
  return { kind: 'appended', batches: [{ epoch, offsetEnd, controlState: null }] }
}

function kindsOf(effects: readonly QuorumEffect[]): string[] {
  return effects.map(({ kind }) => kind)
}

/** The voter set as formatting leaves it. */
function bootstrap(voters: readonly Voter[]): QuorumState['controlHistory'] {
  return [{ offsetEnd: 0, controlState: { kraftVersion: 1, voters }, isBootstrap: true }]
}

/** Node 1 stands for election, and node 2 votes for it. */
function elected(state: QuorumState, nowMs: number): Step {
  const vote = { kind: 'voteAnswered', from: 2, isGranted: true } as const
  const leaderInfoOf = ({ epoch }: QuorumState) => ({ ...NO_LEADER, epoch })
  const asking = runAt(nowMs, state, { kind: 'tick' }).state
  const preVote = { ...vote, preVote: true, leaderInfo: leaderInfoOf(asking) }
  const candidate = runAt(nowMs, asking, preVote).state
  return runAt(nowMs, candidate, { ...vote, preVote: false, leaderInfo: leaderInfoOf(candidate) })
}

const fresh: QuorumEvent = { kind: 'started', election: null }

describe('a quorum of one', () => {
  it('makes vote and leadership durable before it writes the first record of its epoch', () => {
    const { state, effects } = run(replica(), fresh)
    expect(state.epoch).toBe(1)
    expect(effects).toEqual([
      { kind: 'persistElection', election: { epoch: 1, leaderId: 1, votedFor: self } },
      { kind: 'appendEpochStart', epoch: 1, grantingVoters: [1], voters: null },
    ])
  })

  it('leads in a higher epoch than any in its quorum-state file or its log', () => {
    const election = { epoch: 7, leaderId: 1, votedFor: self }
    const log6 = withBatch(emptyLog, 6, 1)
    const log9 = withBatch(emptyLog, 9, 1)
    const fromFile = run(replica({ log: log6 }), { kind: 'started', election })
    const fromLog = run(replica({ log: log9 }), { kind: 'started', election })
    expect(fromFile.state.epoch).toBe(8)
    expect(fromLog.state.epoch).toBe(10)
  })

  it('commits only what is on its disk, and nothing before a record of its own epoch', () => {
    const led = run(replica({ log: withBatch(emptyLog, 0, 40) }), fresh).state
    const old = run(led, { kind: 'synced', durableEnd: 40 })
    expect(old.effects).toEqual([])
    expect(old.state.highWatermark).toBeNull()

    const written = run(old.state, appended(1, 41))
    expect(written.effects).toEqual([{ kind: 'sync', logEnd: 41 }])
    expect(written.state.highWatermark).toBeNull()

    const committed = run(written.state, { kind: 'synced', durableEnd: 41 })
    expect(committed.effects).toEqual([{ kind: 'commit', highWatermark: 41 }])
  })

  it('never lets the high watermark fall and commits nothing twice', () => {
    const led = run(replica(), fresh, appended(1, 1), appended(1, 5), {
      kind: 'synced',
      durableEnd: 5,
    })
    const late = run(led.state, { kind: 'synced', durableEnd: 1 })
    expect(late.state.highWatermark).toBe(5)
    expect(late.effects).toEqual([])
  })

  it('commits nothing after its disk failed', () => {
    const led = run(replica(), fresh, appended(1, 1), { kind: 'failed' })
    const late = run(led.state, { kind: 'synced', durableEnd: 1 })
    expect(late.state.role.name).toBe('failed')
    expect(late.effects).toEqual([])
  })

  it('asserts that no more is flushed than was appended', () => {
    const led = run(replica(), fresh).state
    expect(() => run(led, { kind: 'synced', durableEnd: 1 })).toThrow('Cannot have 1 on disk')
    expect(() => run(led, appended(1, 0))).toThrow('must rise')
  })
})

describe('the voter set', () => {
  it('is copied into the log when only the bootstrap snapshot has it', () => {
    const { effects } = run(replica({ controlHistory: bootstrap([own]) }), fresh)
    expect(effects[1]).toMatchObject({ kind: 'appendEpochStart', voters: [own] })
  })

  it('is copied into the log again after its record was truncated', () => {
    const voters = [own, second, third]
    const controlState = { kraftVersion: 1, voters }
    const led = elected(
      run(replica({ voters, controlHistory: bootstrap(voters) }), fresh).state,
      1000,
    )
    expect(led.effects).toContainEqual(
      expect.objectContaining({ kind: 'appendEpochStart', voters }),
    )
    const leaderInfo = { ...NO_LEADER, epoch: 2, leaderId: 2 }
    const asking = runAt(
      1000,
      led.state,
      { kind: 'appended', batches: [{ epoch: 1, offsetEnd: 1, controlState }] },
      { kind: 'synced', durableEnd: 1 },
      {
        kind: 'beginEpochAsked',
        token: 1,
        request: { epoch: 2, leaderId: 2, voter: self, endpoints: [endpoint] },
      },
      { kind: 'tick' },
    ).state
    const diverging = { epoch: 0, endOffset: 0 }
    const answer = { ...leaderInfo, highWatermark: null, diverging, snapshot: null, payload: null }
    const cut = runAt(
      1000,
      asking,
      { kind: 'fetchAnswered', id: asking.fetchId, answer },
      { kind: 'truncated' },
    )
    expect(cut.state.log.end).toBe(0)
    const leaderless = runAt(9_000, cut.state, { kind: 'tick' }).state
    expect(elected(leaderless, 10_000).effects).toContainEqual(
      expect.objectContaining({ kind: 'appendEpochStart', voters }),
    )
  })

  it("is rewritten when the leader's own address has changed", () => {
    const moved = { ...endpoint, port: 19093 }
    const { effects } = run(replica({ selfEndpoints: [moved] }), fresh)
    const voters = [{ ...own, endpoints: [moved] }]
    expect(effects[1]).toMatchObject({ kind: 'appendEpochStart', voters })
  })

  it('is never written with kraft.version 0', () => {
    const { effects } = run(
      replica({ kraftVersion: 0, selfEndpoints: [{ ...endpoint, port: 1 }] }),
      fresh,
    )
    expect(effects[1]).toMatchObject({ kind: 'appendEpochStart', voters: null })
  })

  it('makes a node leader at startup only if that node is the sole voter', () => {
    const namesake = { ...own, directoryId: third.directoryId }
    for (const voters of [[own, second], [second], [namesake]]) {
      const { state, effects } = run(replica({ voters }), fresh)
      expect(state.role.name).toBe('unattached')
      expect(effects).toEqual([])
    }
  })
})

/** Node 1 of three, leading epoch 1 with its first record appended. */
function leading(): QuorumState {
  const { state } = elected(run(replica({ voters: [own, second, third] }), fresh).state, 1000)
  return runAt(1000, state, appended(1, 1), { kind: 'synced', durableEnd: 1 }).state
}

function fetchOf(id: number, directoryId: string, offset: number, lastEpoch: number): QuorumEvent {
  const replicaKey = { id, directoryId }
  const request = { replica: replicaKey, epoch: 1, offset, lastEpoch }
  const rest = { highWatermark: -1, maxWaitMs: 500 }
  return { kind: 'fetchAsked', token: 7, request: { ...request, ...rest } }
}

describe('an election', () => {
  it('begins with pre-votes that change no state, and only then raises the epoch', () => {
    const asked = runAt(1000, run(replica({ voters: [own, second, third] }), fresh).state, {
      kind: 'tick',
    })
    expect(asked.state).toMatchObject({ epoch: 0, votedFor: null, role: { name: 'prospective' } })
    expect(kindsOf(asked.effects).slice(0, 2)).toEqual(['send', 'send'])
    const leaderInfo = { ...NO_LEADER, epoch: 0 }
    const won = runAt(1000, asked.state, {
      kind: 'voteAnswered',
      from: 2,
      preVote: true,
      leaderInfo,
      isGranted: true,
    })
    expect(won.state).toMatchObject({ epoch: 1, votedFor: self, role: { name: 'candidate' } })
    expect(kindsOf(won.effects)).toEqual(['persistElection', 'send', 'send'])
  })

  it('doubles its timeout after each epoch without a leader, and extends it on a slow node', () => {
    const tick = { kind: 'tick' } as const
    let { state } = run(replica({ voters: [own, second, third] }), fresh)
    const timesMs = [1, 2, 3, 4, 5].map((round) => {
      const nowMs = round * 100_000
      const leaderInfo = { ...NO_LEADER, epoch: state.epoch }
      const granted = { kind: 'voteAnswered', from: 2, preVote: true, isGranted: true } as const
      state = runAt(nowMs, state, tick, { ...granted, leaderInfo }).state
      return state.role.name === 'candidate' ? state.role.endsAtMs - nowMs : null
    })
    expect(timesMs).toEqual([1000, 2000, 4000, 8000, 8000])
    const started = run(replica({ voters: [own, second, third] }), fresh).state
    const slow = step(started, tick, { nowMs: 1000, random: 0, timeoutMultiplier: 3 }).state
    expect(nextTickMs(slow)).toBe(4000)
  })

  it('is left to the lower id if two voters ask for pre-votes at once', () => {
    const voters = [own, second, third]
    const roleAfter = (candidate: Voter): string => {
      const started = run(replica({ voters, self: second }), fresh).state
      const request = { epoch: 0, candidate, voter: null, lastEpoch: 0, lastOffset: 0 }
      const asked = { kind: 'voteAsked', token: 1, request: { ...request, preVote: true } } as const
      return runAt(1000, started, { kind: 'tick' }, asked).state.role.name
    }
    expect([own, third].map(roleAfter)).toEqual(['unattached', 'prospective'])
  })

  it('is left to the lower id, but only once, by a follower that was about to ask', () => {
    const ended = { epoch: 1, leaderId: 3, candidates: [own, second], endpoints: [endpoint] }
    const started = run(replica({ voters: [own, second, third], self: second }), fresh).state
    const lost = run(started, { kind: 'endEpochAsked', token: 1, request: ended }).state
    const request = { epoch: 1, candidate: own, voter: null, lastEpoch: 0, lastOffset: 0 }
    const asked = { kind: 'voteAsked', token: 2, request: { ...request, preVote: true } } as const
    const tick = { kind: 'tick' } as const
    expect(runAt(100, lost, tick).state.role.name).toBe('prospective')
    const waiting = runAt(100, lost, asked, tick).state
    expect(waiting.role.name).toBe('follower')
    expect(runAt(1100, waiting, asked, tick).state.role.name).toBe('prospective')
  })

  it('stores a vote and its new epoch in one write', () => {
    const voter = run(replica({ voters: [own, second, third] }), fresh).state
    const request = { epoch: 2, candidate: second, voter: self, lastEpoch: 1, lastOffset: 5 }
    const asked = { kind: 'voteAsked', token: 1, request: { ...request, preVote: false } } as const
    expect(kindsOf(run(voter, asked).effects)).toEqual(['persistElection', 'answer'])
  })

  describe('in which this node has asked for pre-votes, and has granted one', () => {
    const request = { candidate: second, voter: self, lastEpoch: 0, lastOffset: 0 }
    const asked = (epoch: number, preVote: boolean) =>
      ({ kind: 'voteAsked', token: 1, request: { ...request, epoch, preVote } }) as const
    const refused = (from: number, epoch: number, leaderId: number | null = null): QuorumEvent => {
      const leaderInfo = { ...NO_LEADER, epoch, leaderId }
      return { kind: 'voteAnswered', from, preVote: true, isGranted: false, leaderInfo }
    }
    const after = (...events: QuorumEvent[]): Step => {
      const started = run(replica({ voters: [own, second, third] }), fresh).state
      return runAt(1000, started, { kind: 'tick' }, asked(0, true), ...events)
    }

    it("takes one write, also if the candidate's answer comes before its request", () => {
      expect(after(refused(2, 1)).effects).toEqual([])
      expect(after(refused(2, 1), asked(1, false)).effects).toMatchObject([
        { kind: 'persistElection', election: { epoch: 1, votedFor: { id: 2 } } },
        { kind: 'answer', reply: { isGranted: true } },
      ])
    })

    it.for([
      ['of another voter', [refused(3, 1)], 1],
      ['that skips an epoch', [refused(2, 2)], 2],
      ['that names a leader', [refused(2, 1, 2)], 1],
      ['that is repeated', [refused(2, 1), refused(2, 1)], 1],
      ['about a later election', [refused(3, 1), refused(2, 2)], 2],
    ] as const)('still takes the epoch from an answer %s', ([, events, epoch]) => {
      expect(after(...events).state.epoch).toBe(epoch)
    })
  })

  it('grants one vote per epoch, stored before the response, and only to an up-to-date log', () => {
    const log = withBatch(emptyLog, 1, 5)
    const voter = run(replica({ voters: [own, second, third], log }), fresh).state
    const ask = (candidate: Voter, lastOffset: number, lastEpoch = 1): QuorumEvent => ({
      kind: 'voteAsked',
      token: 1,
      request: { epoch: 2, candidate, voter: self, lastEpoch, lastOffset, preVote: false },
    })
    const short = run(voter, ask(second, 4))
    expect(short.effects.at(-1)).toMatchObject({ kind: 'answer', reply: { isGranted: false } })
    const granted = run(short.state, ask(second, 5))
    expect(kindsOf(granted.effects)).toEqual(['persistElection', 'answer'])
    expect(granted.effects[0]).toMatchObject({ election: { epoch: 2, votedFor: { id: 2 } } })
    const other = run(granted.state, ask(third, 9))
    expect(other.effects).toMatchObject([{ kind: 'answer', reply: { isGranted: false } }])
    const again = run(granted.state, ask(second, 5))
    expect(again.effects).toMatchObject([{ kind: 'answer', reply: { isGranted: true } }])
  })

  it('refuses a vote request that is addressed to another directory id', () => {
    const voter = run(replica({ voters: [own, second, third] }), fresh).state
    const request = {
      epoch: 2,
      candidate: second,
      voter: { id: 1, directoryId: third.directoryId },
      lastEpoch: 0,
      lastOffset: 0,
      preVote: false,
    }
    const { effects } = run(voter, { kind: 'voteAsked', token: 1, request })
    expect(effects).toMatchObject([{ kind: 'answer', reply: { errorCode: 125 } }])
  })

  it('gets no pre-vote from a follower that still hears from its leader', () => {
    const following = run(replica({ voters: [own, second, third] }), fresh, {
      kind: 'beginEpochAsked',
      token: 1,
      request: { epoch: 1, leaderId: 2, voter: self, endpoints: [endpoint] },
    }).state
    const request = {
      epoch: 1,
      candidate: third,
      voter: self,
      lastEpoch: 0,
      lastOffset: 0,
      preVote: true,
    }
    const asked: QuorumEvent = { kind: 'voteAsked', token: 2, request }
    expect(run(following, asked).effects).toMatchObject([{ reply: { isGranted: true } }])
    const fetched = run(following, { kind: 'tick' })
    const answer = {
      ...NO_LEADER,
      epoch: 1,
      leaderId: 2,
      highWatermark: null,
      diverging: null,
      snapshot: null,
      payload: null,
    }
    const heard = run(fetched.state, {
      kind: 'fetchAnswered',
      id: fetched.state.fetchId,
      answer,
    }).state
    expect(run(heard, asked).effects).toMatchObject([{ reply: { isGranted: false } }])
  })

  it.each([
    ['grant it', 5, true, 'follower'],
    ['run itself, if its log is longer,', 4, false, 'prospective'],
  ])(
    'makes a slow follower that misses its leader %s when another voter asks for a pre-vote',
    (_, lastOffset, isGranted, role) => {
      const at = (nowMs: number, state: QuorumState, event: QuorumEvent): Step =>
        step(state, event, { nowMs, random: 0, timeoutMultiplier: 4 })
      const log = { ...withBatch(emptyLog, 1, 5), durableEnd: 5 }
      const begin = { epoch: 1, leaderId: 3, voter: self, endpoints: [endpoint] }
      const { state: fetching } = run(
        replica({ voters: [own, second, third], log }),
        fresh,
        { kind: 'beginEpochAsked', token: 1, request: begin },
        { kind: 'tick' },
      )
      const nothing = { highWatermark: null, diverging: null, snapshot: null, payload: null }
      const answer = { ...NO_LEADER, epoch: 1, leaderId: 3, ...nothing }
      const heard = at(0, fetching, { kind: 'fetchAnswered', id: fetching.fetchId, answer }).state
      const request = { epoch: 1, candidate: second, voter: self, lastEpoch: 1, lastOffset }
      const asked = { kind: 'voteAsked', token: 2, request: { ...request, preVote: true } } as const
      const { fetchTimeoutMs } = heard.timings
      const replyAt = (nowMs: number) => at(nowMs, heard, asked).effects.find((it) => 'reply' in it)
      expect(replyAt(fetchTimeoutMs - 1)).toMatchObject({ reply: { isGranted: false } })
      expect(replyAt(fetchTimeoutMs)).toMatchObject({ reply: { isGranted } })
      const ticked = at(fetchTimeoutMs, at(fetchTimeoutMs, heard, asked).state, { kind: 'tick' })
      expect(at(fetchTimeoutMs, ticked.state, { kind: 'tick' }).state.role.name).toBe(role)
    },
  )
})

describe('a report of a second leader in one epoch', () => {
  const STRANGER = 9
  const voters = [own, second, third]
  const told = (state: QuorumState, leaderId: number): Step => {
    const leaderInfo = { ...NO_LEADER, epoch: state.epoch, leaderId }
    return run(state, { kind: 'beginEpochAnswered', from: 3, leaderInfo })
  }
  const following = (leaderId: number, options: Options = {}): QuorumState => {
    const request = { epoch: 1, leaderId, voter: self, endpoints: [endpoint] }
    const asked = { kind: 'beginEpochAsked', token: 1, request } as const
    return run(replica({ voters, ...options }), fresh, asked).state
  }

  it('stops a replica if both are voters, or if it has records of the first', () => {
    const fetched = following(STRANGER, { log: withBatch(emptyLog, 1, 5) })
    for (const state of [leading(), following(2), fetched])
      expect(kindsOf(told(state, 3).effects)).toContain('fail')
  })

  it('is ignored if it names no voter', () => {
    for (const state of [leading(), following(2), following(STRANGER + 1)]) {
      const after = told(state, STRANGER)
      expect(kindsOf(after.effects)).not.toContain('fail')
      expect(after.state).toMatchObject({ epoch: state.epoch, leader: state.leader })
    }
  })

  it('makes a voter that has believed a stranger begin the next epoch, and an observer wait', () => {
    const voter = told(following(STRANGER), 2)
    const observer = told(following(STRANGER, { voters: [second, third] }), 2)
    expect(kindsOf([...voter.effects, ...observer.effects])).not.toContain('fail')
    expect(voter.state).toMatchObject({ epoch: 2, leader: null })
    expect(observer.state.epoch).toBe(1)
  })
})

describe('the leader of three voters', () => {
  it('commits what a second voter has fetched, and ignores observers and other directory ids', () => {
    const leader = leading()
    expect(leader).toMatchObject({ role: { name: 'leader' }, highWatermark: null })
    const namesake = runAt(1000, leader, fetchOf(2, third.directoryId, 1, 1))
    const observer = runAt(1000, namesake.state, fetchOf(9, third.directoryId, 1, 1))
    expect(observer.state.highWatermark).toBeNull()
    const voter = runAt(1000, observer.state, fetchOf(2, second.directoryId, 1, 1))
    expect(voter.state.highWatermark).toBe(1)
  })

  it('parks a fetch at the log end, and answers it when a record is appended', () => {
    const parked = runAt(1000, leading(), fetchOf(9, third.directoryId, 1, 1))
    expect(kindsOf(parked.effects)).not.toContain('answer')
    const more = runAt(1000, parked.state, appended(1, 2))
    const read = { offset: 1, offsetEnd: 2 }
    expect(more.effects).toContainEqual(
      expect.objectContaining({ token: 7, reply: expect.objectContaining({ read }) }),
    )
  })

  it('steps down when it has not heard from a majority', () => {
    const leader = leading()
    const heard = runAt(3000, leader, fetchOf(2, second.directoryId, 1, 1)).state
    expect(runAt(4500, heard, { kind: 'tick' }).state.role.name).toBe('leader')
    const { state } = runAt(6000, heard, { kind: 'tick' })
    expect(state.role.name).toBe('resigned')
  })

  describe('whose disk is full', () => {
    const refused: QuorumEvent = { kind: 'ownRefused' }
    /** All voters are caught up, and the leader's disk refuses a batch at the given times. */
    const roleAfter = (...refusedAtMs: readonly number[]): string => {
      let state = leading()
      for (const nowMs of refusedAtMs) {
        const { end } = state.log
        for (const { id, directoryId } of [second, third]) {
          state = runAt(nowMs, state, fetchOf(id, directoryId, end, 1)).state
        }
        state = runAt(nowMs, state, refused).state
        // A small batch may still fit.
        if (state.role.name === 'leader') state = runAt(nowMs, state, appended(1, end + 1)).state
      }
      return state.role.name
    }

    it('resigns when appends have failed for a fetch timeout', () => {
      expect(roleAfter(1000, 2000, 2900)).toBe('leader')
      expect(roleAfter(1000, 2000, 3000)).toBe('resigned')
    })

    it('does not count an append that failed long ago', () => {
      expect(roleAfter(1000, 60_000, 61_000)).toBe('leader')
    })
  })

  it('does not vote again in the epoch that it led', () => {
    const election = { epoch: 4, leaderId: 1, votedFor: self }
    const back = run(replica({ voters: [own, second, third] }), { kind: 'started', election })
    expect(back.state.role.name).toBe('resigned')
    const request = {
      epoch: 4,
      candidate: second,
      voter: self,
      lastEpoch: 3,
      lastOffset: 9,
      preVote: false,
    }
    const { effects } = run(back.state, { kind: 'voteAsked', token: 1, request })
    expect(effects).toMatchObject([{ reply: { isGranted: false } }])
  })
})

describe('a locally written snapshot', () => {
  it('does not replace a newer one that was fetched from the leader meanwhile', () => {
    const fetched = { offsetEnd: 1000, epoch: 5 }
    const late = { offsetEnd: 500, epoch: 4 }
    const next = { offsetEnd: 1500, epoch: 5 }
    const { state } = run(replica({ log: afterSnapshot(fetched) }), {
      kind: 'snapshotWritten',
      id: late,
    })
    expect(state.log.snapshot).toEqual(fetched)
    expect(run(state, { kind: 'snapshotWritten', id: next }).state.log.snapshot).toEqual(next)
  })
})

import { describe, expect, it } from 'vitest'
import { assert, Prng } from '#foundation/base'
import type { StateBatch } from '#kafka/coordinator-records/share-state'
import { seeds } from '../../../../test/harness/depth.ts'
import { mergeBatches } from '../../coordinators/share-state/batches.ts'
import { ACCEPT, GAP, REJECT, RELEASE, RENEW } from './acknowledgements.ts'
import type { LogBatch } from './batches.ts'
import type { ShareRules } from './rules.ts'
import { ACKNOWLEDGED, ACQUIRED, ARCHIVED, ARCHIVING, AVAILABLE } from './runs.ts'
import type { AcquireRequest } from './selection.ts'
import { OVERSHOOT_MAX, ShareWindow } from './window.ts'

const RULES: ShareRules = {
  lockMs: 30,
  deliveriesMax: 5,
  locksMax: 2_000,
  mayRenew: true,
  isReadCommitted: false,
  deadLetterTopic: null,
  copiesRecords: false,
}
const WISH: AcquireRequest = {
  memberId: 'a',
  recordsMax: 500,
  isExact: false,
  rangeRecords: 0,
  bytesMax: Infinity,
  isFirst: true,
}

function fresh(): ShareWindow {
  return new ShareWindow({ startOffset: 0, stateBatches: [] }, RULES)
}

function batch(first: number, end: number, position = 0, sizeBytes = 100): LogBatch {
  return { first, end, position, sizeBytes, isDeliverable: true }
}

describe('a share window', () => {
  it('isolates a bad record: alone, in halves, then one by one', () => {
    const window = fresh()
    const rules = { ...RULES, deliveriesMax: 6 }
    const deliveries: string[] = []
    for (let round = 0; window.start < 8 && round < 20; round++) {
      const { ranges } = window.acquire(window.nextOffset, [batch(0, 8)], WISH, rules, 0)
      for (const { first, end, deliveryCount } of ranges) {
        deliveries.push(`${first}-${end - 1}#${deliveryCount}`)
        const type = first <= 5 && 5 < end ? RELEASE : ACCEPT
        window.acknowledge('a', [{ first, end, type }], rules, 0)
      }
    }
    expect(deliveries.join(' ')).toBe('0-7#1 0-7#2 0-7#3 0-3#4 4-7#4 4-5#5 4-4#6 5-5#6 6-7#5')
    expect(window.counts).toMatchObject({ accepted: 7, dead: 1 })
  })

  it('takes no more than a bounded part of a huge batch', () => {
    const { recordCount } = fresh().acquire(0, [batch(0, 200_000)], WISH, RULES, 0)
    expect(recordCount).toBe(RULES.locksMax + OVERSHOOT_MAX)
  })

  it('keeps to the bytes that are asked for, and sends few that the member does not get', () => {
    const log = [0, 1, 2, 3].map((i) => batch(i, i + 1, i * 40_000, 40_000))
    const window = fresh()
    const acquire = (wanted: Partial<AcquireRequest>) =>
      window.acquire(0, log, { ...WISH, ...wanted }, RULES, 0)
    expect(acquire({ bytesMax: 10, isFirst: false }).recordCount).toBe(0)
    expect(acquire({ bytesMax: 10 })).toMatchObject({ position: 0, positionEnd: 40_000 })
    expect(acquire({ bytesMax: 80_000 })).toMatchObject({ position: 40_000, positionEnd: 120_000 })
    window.acknowledge('a', [{ first: 0, end: 1, type: RELEASE }], RULES, 0)
    expect(acquire({}).ranges).toEqual([{ first: 0, end: 1, deliveryCount: 2 }])
  })

  it('refuses to renew if the group forbids it', () => {
    const window = fresh()
    window.acquire(0, [batch(0, 1)], WISH, RULES, 0)
    const renewal = [{ first: 0, end: 1, type: RENEW }]
    expect(window.acknowledge('a', renewal, { ...RULES, mayRenew: false }, 9)?.errorCode).toBe(121)
    expect(window.lockEndMs).toBe(RULES.lockMs)
  })

  it('goes on behind an unfinished record, and its state stays small however the others end', () => {
    const window = fresh()
    const rules = { ...RULES, locksMax: 10 }
    window.acquire(0, [batch(0, 1)], { ...WISH, memberId: 'slow' }, rules, 0)
    let stored: StateBatch[] = []
    for (let offset = 1; offset < 1_000; offset++) {
      const { version } = window
      for (const type of offset % 3 === 0 ? [RELEASE, ACCEPT] : [offset % 2 ? ACCEPT : REJECT]) {
        expect(window.backlog(1_000, rules)).toBe(1_000 - offset)
        window.acquire(offset, [batch(offset, offset + 1)], WISH, rules, 0)
        window.acknowledge('a', [{ first: offset, end: offset + 1, type }], rules, 0)
      }
      stored = mergeBatches(stored, window.changesSince(version).stateBatches, 0)
    }
    expect(stored).toMatchObject([{ firstOffset: 1, lastOffset: 999 }])
    expect(window.census()).toMatchObject({ startOffset: 0, acquired: 1, done: 999 })
  })

  it('agrees with a model of single offsets, through lost writes and new leaders', () => {
    for (const seed of seeds(4, 30, 200)) {
      expect(() => new Trial(seed).run(), `seed ${seed}`).not.toThrow()
    }
  })
})

interface Offset {
  state: number
  count: number
  owner: string | null
  /** Whose lock has ended without an acknowledgement. */
  formerOwner: string | null
  lockEndMs: number
}

const LOG_END = 60
const MEMBERS = ['a', 'b', 'c']

/** Random steps on a window and on an array with one entry for each offset. */
class Trial {
  readonly #random: Prng
  readonly #log: LogBatch[] = []
  /** The share coordinator: the highest pair of count and state wins. */
  readonly #store = { start: 0, offsets: offsets() }
  /** A member was told that these are done, or has had their last delivery. */
  readonly #finished = new Set<number>()
  readonly #delivered = new Set<number>()
  readonly #rules: ShareRules
  #window = fresh()
  #model = offsets()
  #storedVersion = 0
  #logStart = 0
  #nowMs = 0

  constructor(seed: number) {
    const random = (this.#random = new Prng(seed))
    const deadLetterTopic = this.#below(2) === 0 ? null : 'dlq'
    const [deliveriesMax, locksMax] = [2 + this.#below(5), 3 + this.#below(30)]
    this.#rules = { ...RULES, deliveriesMax, locksMax, deadLetterTopic }
    for (let first = 0, end = 0; end < LOG_END; first = end + (random.chance(0.2) ? 3 : 0)) {
      first = Math.min(first, LOG_END - 1)
      end = Math.min(LOG_END, first + 1 + this.#below(8))
      this.#log.push({
        ...batch(first, end, first, end - first),
        isDeliverable: this.#below(5) > 0,
      })
    }
  }

  run(): void {
    const steps = [
      ...Array.from({ length: 4 }, () => () => this.#acquire()),
      ...Array.from({ length: 4 }, () => () => this.#acknowledge()),
      () => this.#expire(this.#below(20)),
      () => this.#leave(),
      () => this.#write(['committed', 'unknown', 'lost'][this.#below(3)]),
      () => this.#archive(),
      () => (this.#below(4) === 0 ? this.#failOver() : this.#deleteRecords(this.#below(2))),
    ]
    for (let i = 0; i < 120; i++) this.#step(steps[this.#below(steps.length)])
    // In peace, locks alone bring every record to its end.
    for (let i = 0; i < 600 && this.#window.start < LOG_END; i++) {
      this.#step(() => this.#acquire())
      this.#step(() => this.#expire(RULES.lockMs))
      this.#step(() => this.#archive())
    }
    this.#write('committed')
    assert(this.#store.start === LOG_END, 'Every record comes to an end')
    for (let offset = this.#logStart; offset < LOG_END; offset++) {
      assert(this.#delivered.has(offset) === this.#exists(offset), `Offset ${offset} is skipped`)
    }
  }

  #step(step: (() => void) | undefined): void {
    step?.()
    this.#deleteRecords(0)
    const window = this.#window
    window.checkInvariants()
    const { startOffset, stateBatches, deliveryCompleteCount } = window.changesSince(-1)
    const seen = offsets()
    for (const { firstOffset, lastOffset, deliveryState, deliveryCount } of stateBatches) {
      for (const one of seen.slice(firstOffset, lastOffset + 1)) {
        Object.assign(one, { state: deliveryState, count: deliveryCount })
      }
    }
    for (const [offset, one] of this.#model.entries()) {
      const { state, count } = seen[offset] as Offset
      // The window chooses when it passes over an offset without a record.
      const isPassed = offset < startOffset || state === ARCHIVED
      if (isPassed && !this.#exists(offset)) one.state = ARCHIVED
      if (offset < startOffset) assert(isDone(one), `The start has passed ${offset}`)
      else if (isDone(one)) {
        // Finished neighbours share one state and count, which must win at the share coordinator.
        assert(isDone({ ...one, state }) && count >= one.count, `Offset ${offset} is not done`)
      } else {
        const isSame = state === (one.state === ACQUIRED ? AVAILABLE : one.state)
        assert(isSame && count === one.count, `Offset ${offset} differs`)
      }
    }
    const above = this.#model.slice(startOffset)
    assert(deliveryCompleteCount === above.filter(isDone).length, 'The done records are counted')
    const { members } = window.census()
    for (const id of MEMBERS) {
      const held = members.find(({ memberId }) => memberId === id)?.acquired ?? 0
      assert(held === above.filter(({ owner }) => owner === id).length, `${id} holds its records`)
    }
    const lockEndMs = Math.min(...above.map((one) => one.lockEndMs))
    assert(window.lockEndMs === lockEndMs, 'The first lock ends in time')
  }

  #acquire(): void {
    const [window, rules] = [this.#window, this.#rules]
    const [recordsMax, isExact] = [1 + this.#below(12), this.#below(2) === 0]
    const wanted = { ...WISH, memberId: this.#member(), recordsMax, isExact }
    const { nextOffset, version } = window
    const { startOffset, endOffset } = window.census()
    const inWindow = this.#model.slice(startOffset, endOffset)
    const load = inWindow.filter((one, i) => !isDone(one) || !isDone(inWindow[i - 1] ?? one)).length
    const roomEnd = endOffset + Math.max(0, rules.locksMax - load)
    if (window.backlog(LOG_END, rules) === 0) {
      return assert(
        Math.min(roomEnd, LOG_END) <= endOffset,
        'Only a full window holds records back',
      )
    }
    const read = this.#log.filter(({ end }) => end > nextOffset).slice(0, 1 + this.#below(4))
    const selection = window.acquire(nextOffset, read, wanted, rules, this.#nowMs)
    assert(selection.recordCount > 0 || window.version > version, 'A backlog leads to progress')
    const isLast = selection.hasLastDelivery
    for (const { first, end } of selection.ranges) {
      for (const one of this.#model.slice(first, end)) one.formerOwner = null
    }
    if (isLast && this.#below(4) === 0) return window.takeBack(wanted.memberId, selection)
    const due = [...this.#model.keys()].filter(
      (offset) => this.#model[offset]?.state === AVAILABLE && this.#exists(offset),
    )
    for (const { first, end, deliveryCount } of selection.ranges) {
      for (let offset = first; offset < end; offset++) {
        const one = this.#model[offset] as Offset
        assert(offset === due.shift(), 'The lowest available records come first')
        assert(!this.#finished.has(offset), `Offset ${offset} comes again`)
        assert(deliveryCount === ++one.count && one.count <= rules.deliveriesMax, 'It is counted')
        const from = isExact ? offset : (this.#batchOf(offset)?.first ?? 0)
        assert(from < roomEnd, 'The window has room')
        if (one.count === rules.deliveriesMax) this.#finished.add(offset)
        this.#delivered.add(offset)
        Object.assign(one, { state: ACQUIRED, owner: wanted.memberId })
        one.lockEndMs = this.#nowMs + rules.lockMs
      }
    }
    assert(!isExact || selection.recordCount <= recordsMax, 'The record limit holds')
    assert(!isLast || rules.deliveriesMax === 2 || selection.recordCount === 1, 'The last is alone')
    if (isLast) this.#write('committed')
  }

  #acknowledge(): void {
    const { startOffset, endOffset } = this.#window.census()
    const first = Math.max(0, startOffset - 1 + this.#below(endOffset - startOffset + 2))
    const end = first + 1 + this.#below(4)
    const type = [GAP, ACCEPT, ACCEPT, RELEASE, RELEASE, REJECT, RENEW][this.#below(7)] as number
    const { owner = null, formerOwner = null } = this.#model[first] ?? {}
    const id = this.#below(8) === 0 ? this.#member() : (owner ?? formerOwner ?? this.#member())
    const named = this.#model.slice(Math.max(first, startOffset), end)
    const isOwner = named.every((one) => (one.owner ?? one.formerOwner) === id)
    const refused = this.#window.acknowledge(id, [{ first, end, type }], this.#rules, this.#nowMs)
    const isLate = type === RENEW && first < startOffset
    const wanted = end > endOffset ? 42 : isOwner && !isLate ? undefined : 121
    assert(refused?.errorCode === wanted, `The answer is ${wanted}`)
    for (const one of refused === null ? named : []) {
      const lockEndMs = this.#nowMs + RULES.lockMs
      if (type === RENEW)
        Object.assign(one, { state: ACQUIRED, owner: id, formerOwner: null, lockEndMs })
      else if (type === RELEASE) this.#release(one)
      else unlock(one, type === REJECT ? this.#deadState : type === GAP ? ARCHIVED : ACKNOWLEDGED)
    }
  }

  #expire(passedMs: number): void {
    this.#window.expire((this.#nowMs += passedMs), this.#rules)
    for (const one of this.#model) if (one.lockEndMs <= this.#nowMs) this.#endLock(one)
  }

  #leave(): void {
    const id = this.#member()
    this.#window.releaseAll(id, this.#rules)
    for (const one of this.#model) if (one.owner === id) this.#endLock(one)
  }

  #archive(): void {
    this.#window.archive(this.#window.dead(3))
    const dead = this.#model.filter(({ state }) => state === ARCHIVING)
    for (const one of dead.slice(0, 3)) one.state = ARCHIVED
  }

  #deleteRecords(count: number): void {
    this.#window.followLogStart((this.#logStart = Math.min(LOG_END, this.#logStart + count)))
    for (const one of this.#model.slice(0, this.#logStart)) {
      if (one.state === AVAILABLE) unlock(one, ARCHIVED)
    }
  }

  #write(outcome: string | undefined): void {
    if (outcome === 'lost') return
    const { startOffset, stateBatches } = this.#window.changesSince(this.#storedVersion)
    this.#store.start = startOffset
    for (const { firstOffset, lastOffset, deliveryState, deliveryCount } of stateBatches) {
      for (const one of this.#store.offsets.slice(firstOffset, lastOffset + 1)) {
        const isHigher = (deliveryCount - one.count || deliveryState - one.state) > 0
        if (isHigher) Object.assign(one, { state: deliveryState, count: deliveryCount })
      }
    }
    if (outcome !== 'committed') return
    this.#storedVersion = this.#window.version
    for (const [offset, { state }] of this.#model.entries()) {
      if (state >= ACKNOWLEDGED) this.#finished.add(offset)
    }
  }

  #failOver(): void {
    const { start, offsets: stored } = this.#store
    const stateBatches = stored.flatMap(({ state, count }, offset) =>
      offset < start || state + count === 0
        ? []
        : { firstOffset: offset, lastOffset: offset, deliveryState: state, deliveryCount: count },
    )
    this.#window = new ShareWindow({ startOffset: start, stateBatches }, this.#rules)
    this.#storedVersion = 0
    this.#model = stored.map((one, i) => ({ ...one, state: i < start ? ARCHIVED : one.state }))
    for (const one of this.#model) if (one.state === AVAILABLE) this.#release(one)
  }

  #endLock(one: Offset): void {
    const { owner } = one
    this.#release(one)
    if (one.state === AVAILABLE) one.formerOwner = owner
  }

  #release(one: Offset): void {
    unlock(one, one.count >= this.#rules.deliveriesMax ? this.#deadState : AVAILABLE)
  }

  get #deadState(): number {
    return this.#rules.deadLetterTopic === null ? ARCHIVED : ARCHIVING
  }

  #batchOf(offset: number): LogBatch | undefined {
    return this.#log.find(({ first, end }) => first <= offset && offset < end)
  }

  #exists(offset: number): boolean {
    return this.#batchOf(offset)?.isDeliverable === true
  }

  #member(): string {
    return MEMBERS[this.#below(MEMBERS.length)] as string
  }

  #below(end: number): number {
    return this.#random.int(0, end - 1)
  }
}

function offsets(): Offset[] {
  const unused = { state: AVAILABLE, count: 0, owner: null, formerOwner: null, lockEndMs: Infinity }
  return Array.from({ length: LOG_END }, () => ({ ...unused }))
}

function isDone({ state }: Offset): boolean {
  return state === ACKNOWLEDGED || state === ARCHIVED
}

function unlock(one: Offset, state: number): void {
  Object.assign(one, { state, owner: null, formerOwner: null, lockEndMs: Infinity })
}

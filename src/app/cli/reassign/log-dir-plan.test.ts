import { describe, expect, it } from 'vitest'
import type { LogDir, LogDirs, ReplicaDir } from '#client/admin'
import {
  dirsToAsk,
  logDirMovesOf,
  misplacedOf,
  planEmptyingDirs,
  planOfDirs,
  withPresentDirs,
} from './log-dir-plan.ts'

const GIB = 1024 ** 3

/** @param sizes of the replicas of `t`, by partition; negative for the copy that a move builds */
function dir(path: string, sizes: Record<number, number>, more: Partial<LogDir> = {}): LogDir {
  const replicas = Object.entries(sizes).map(([partition, size]) => ({
    topic: 't',
    partition: Number(partition),
    sizeBytes: Math.abs(size),
    offsetLag: 0,
    isFuture: size < 0,
  }))
  const room = { totalBytes: 20 * GIB, usableBytes: 10 * GIB }
  return { path, error: null, isCordoned: false, ...room, replicas, ...more }
}

function wanted(partition: number, logDir: string, broker = 1): ReplicaDir[] {
  return [{ topic: 't', partition, broker, logDir }]
}

describe('the log dirs of a plan', () => {
  const logDirs: LogDirs = new Map([
    [
      1,
      [
        dir('/a', { 0: 100, 1: 100 }),
        dir('/b', { 1: -40 }),
        dir('/cordoned', { 2: 100 }, { isCordoned: true }),
        dir('/failed', {}, { error: 'KAFKA_STORAGE_ERROR' }),
      ],
    ],
    [2, [dir('/only', {})]],
  ])

  it('need no request for a replica that is there, or on a broker without a choice', () => {
    for (const it of [wanted(0, '/a/'), wanted(2, '/cordoned'), wanted(0, '/only', 2)])
      expect(logDirMovesOf(it, logDirs)).toEqual([])
  })

  it('move a replica, place a new one, and turn a move back', () => {
    expect(logDirMovesOf(wanted(0, '/b/'), logDirs)).toMatchObject([{ from: '/a', logDir: '/b' }])
    expect(logDirMovesOf(wanted(7, '/b'), logDirs)).toMatchObject([{ from: null, logDir: '/b' }])
    expect(logDirMovesOf(wanted(1, '/a'), logDirs)).toMatchObject([{ from: '/a', logDir: '/a' }])
  })

  it.each([
    [wanted(0, '/x', 2), 'its log dirs are /only (LOG_DIR_NOT_FOUND)'],
    [wanted(0, '/failed'), 'is offline'],
    [wanted(0, '/cordoned'), 'is cordoned'],
  ])('are refused: %j', (replicas, message) => {
    expect(() => logDirMovesOf(replicas, logDirs)).toThrow(message)
  })

  it('are named for the way back only where a broker has a choice', () => {
    const both = new Map([...logDirs, [2, [dir('/only', { 0: 100 })]]])
    const [back] = withPresentDirs([{ topic: 't', partition: 0, replicas: [1, 2] }], both)
    expect(back?.logDirs).toEqual(['/a', null])
  })

  it('are skipped on a broker that is down, unless they are all that the move is about', () => {
    const move = { topic: 't', partition: 0, replicas: [1, 2], logDirs: ['/a', '/b'] }
    const [up, down] = [wanted(0, '/a'), wanted(0, '/b', 2)]
    expect(dirsToAsk([{ ...move, from: [1, 3] }], [1, 3])).toEqual({ asked: up, skipped: down })
    expect(dirsToAsk([{ ...move, from: [1, 2] }], [1, 3]).asked).toEqual([...up, ...down])
  })

  it('are met by a replica that is there or on its way', () => {
    expect(misplacedOf([...wanted(0, '/a'), ...wanted(1, '/b')], logDirs)).toEqual([])
    const wrong = [...wanted(0, '/b'), ...wanted(1, '/a'), ...wanted(7, '/a')]
    expect(misplacedOf(wrong, logDirs).map(({ found }) => found)).toEqual(['/a', '/b', null])
  })
})

describe('emptying cordoned log dirs', () => {
  const cordoned = (sizes: Record<number, number>): LogDir => dir('/a', sizes, { isCordoned: true })

  it('fills the working dirs with the most room, and spreads empty replicas too', () => {
    const failed = dir('/failed', {}, { error: 'KAFKA_STORAGE_ERROR', usableBytes: null })
    const full = cordoned({ 0: 4 * GIB, 1: 8 * GIB, 2: 4 * GIB, 3: 0, 4: 0 })
    const moves = planEmptyingDirs(new Map([[1, [full, dir('/b', {}), dir('/c', {}), failed]]]))
    const targets = moves.map(({ logDir }) => logDir)
    expect(targets.slice(0, 3)).toEqual(['/c', '/b', '/c'])
    expect(targets.slice(3).sort()).toEqual(['/b', '/c'])
    expect(planOfDirs([{ topic: 't', partition: 1, replicas: [2, 1] }], moves)).toEqual([
      { topic: 't', partition: 1, replicas: [2, 1], logDirs: [null, '/b'] },
    ])
  })

  it('leaves a wholly cordoned broker alone, and refuses what does not fit', () => {
    expect(planEmptyingDirs(new Map([[1, [cordoned({ 0: 1 })]]]))).toEqual([])
    const dirs = [cordoned({ 0: 6 * GIB, 1: 5 * GIB }), dir('/b', {})]
    expect(() => planEmptyingDirs(new Map([[1, dirs]]))).toThrow('no room for t-1 (5 GiB)')
  })
})

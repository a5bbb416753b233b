/** Feeds each check a history that breaks its rule. */
import { describe, expect, test } from 'vitest'
import { Violation } from '../violation.ts'
import { Checks } from './checks.ts'
import { Node } from './node.ts'
import { drawQuorum } from './profile.ts'
import { runQuorum } from './run.ts'
import type { Soup } from './soup.ts'

const ALL_DISKS = (): number => 7

/** A node that has started with an empty disk. */
function nodeOf(index: number): Node {
  const profile = threeVoters()
  const setup = profile.nodes[index] as Node['setup']
  const node = new Node(setup, profile.directoryOf(setup.id, 0))
  node.boot()
  return node
}

function threeVoters(): ReturnType<typeof drawQuorum> {
  for (let seed = 1; ; seed++) {
    const profile = drawQuorum(seed)
    if (profile.nodes[0]?.bootstrap.length === 3) return profile
  }
}

function stateOf(node: Node, epoch: number): NonNullable<Node['state']> {
  const { state } = node
  if (state === null) throw new Error('The node has not started')
  return { ...state, epoch }
}

function append(checks: Checks, node: Node, name: string, epoch = 1): void {
  const entry = { offset: node.logEnd, epoch, name, controlState: null }
  checks.appends(node, entry)
  node.append(entry)
}

function complaint(body: () => void): string | null {
  try {
    body()
    return null
  } catch (error) {
    if (error instanceof Violation) return error.checker
    throw error
  }
}

describe('the safety checks enforce', () => {
  test('one leader per epoch', () => {
    const checks = new Checks()
    const [one, other] = [nodeOf(0), nodeOf(1)]
    checks.leads(one, stateOf(one, 3))
    checks.leads(one, stateOf(one, 3))
    expect(complaint(() => checks.leads(other, stateOf(other, 3)))).toBe('one leader per epoch')
  })

  test('a leader has all records that earlier leaders committed', () => {
    const checks = new Checks()
    const [one, other] = [nodeOf(0), nodeOf(1)]
    append(checks, one, 'r0')
    checks.commits(one, 1, ALL_DISKS)
    checks.leads(one, stateOf(one, 2))
    expect(complaint(() => checks.leads(other, stateOf(other, 3)))).toBe('leader completeness')
  })

  test('no vote for a log that is behind', () => {
    const checks = new Checks()
    const node = nodeOf(0)
    append(checks, node, 'r0', 2)
    append(checks, node, 'r1', 2)
    const vote = (lastEpoch: number, lastOffset: number) =>
      complaint(() => checks.castsVote(node, { lastEpoch, lastOffset }))
    expect([vote(2, 2), vote(3, 1)]).toEqual([null, null])
    expect([vote(2, 1), vote(1, 9)]).toEqual(['election restriction', 'election restriction'])
  })

  test('one vote per epoch', () => {
    const checks = new Checks()
    checks.votes('1:a', 4, '2:b')
    checks.votes('1:a', 4, '2:b')
    checks.votes('1:a', 5, '3:c')
    expect(complaint(() => checks.votes('1:a', 4, '3:c'))).toBe('one vote per epoch')
  })

  test('one record at an offset of an epoch', () => {
    const checks = new Checks()
    append(checks, nodeOf(0), 'r0')
    expect(complaint(() => append(checks, nodeOf(1), 'r1'))).toBe('log matching')
  })

  test('logs that share a record also share the records before it', () => {
    const checks = new Checks()
    const [one, other] = [nodeOf(0), nodeOf(1)]
    append(checks, one, 'r0', 1)
    append(checks, one, 'r1', 3)
    append(checks, other, 'r2', 2)
    expect(complaint(() => append(checks, other, 'r1', 3))).toBe('log matching')
  })

  test('a high watermark never falls', () => {
    const checks = new Checks()
    const node = nodeOf(0)
    append(checks, node, 'r0')
    checks.commits(node, 1, ALL_DISKS)
    expect(complaint(() => checks.commits(node, 0, ALL_DISKS))).toBe('high watermark')
  })

  test.each([
    ['is there', (checks: Checks, node: Node) => checks.commits(node, 1, ALL_DISKS)],
    [
      'has nothing uncommitted before it',
      (checks: Checks, node: Node) => {
        append(checks, node, 'r0')
        append(checks, node, 'r1')
        node.delivered = 1
        checks.commits(node, 2, ALL_DISKS)
      },
    ],
    [
      'is on the disks of a majority',
      (checks: Checks, node: Node) => {
        append(checks, node, 'r0')
        checks.commits(node, 1, () => 1)
      },
    ],
    [
      'is the same for everybody',
      (checks: Checks, node: Node) => {
        append(checks, node, 'r0', 1)
        checks.commits(node, 1, ALL_DISKS)
        const other = nodeOf(1)
        append(checks, other, 'r1', 2)
        checks.commits(other, 1, ALL_DISKS)
      },
    ],
  ] as const)('what is committed %s', (_rule, body) => {
    expect(complaint(() => body(new Checks(), nodeOf(0)))).toBe('committed')
  })

  test('a snapshot holds what was committed', () => {
    const checks = new Checks()
    const node = nodeOf(0)
    append(checks, node, 'r0')
    checks.commits(node, 1, ALL_DISKS)
    expect(complaint(() => checks.snapshot(node, ['r9']))).toBe('snapshot')
  })
})

describe('the checks report a broken quorum:', () => {
  /** Sabotages a quorum of three when the faults end. Returns the checker that fails. */
  function sabotaged(beforePeace: (soup: Soup) => void): string | undefined {
    const { failure } = runQuorum(threeVoters(), { beforePeace })
    return failure instanceof Violation ? failure.checker : undefined
  }

  test('no leader is left', () => {
    const found = sabotaged((soup) => {
      for (const node of soup.nodes.slice(0, 2)) node.boot = () => {}
      for (const node of soup.nodes.slice(0, 2)) soup.crash(node)
    })
    expect(found).toBe('liveness')
  })

  test('a node that goes back to an older epoch', () => {
    const found = sabotaged((soup) => {
      const [node] = soup.nodes
      if (node === undefined) return
      const step = node.step.bind(node)
      node.step = (...moment) => {
        const hadEpoch = (node.state?.epoch ?? 0) > 0
        const effects = step(...moment)
        if (hadEpoch && node.state !== null) node.state = { ...node.state, epoch: 0 }
        return effects
      }
    })
    expect(found).toBe('epoch')
  })
})

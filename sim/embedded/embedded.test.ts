import { describe, expect, test } from 'vitest'
import { Violation } from '../violation.ts'
import { MachineShadow } from './machine-shadow.ts'
import { drawEmbedded } from './profile.ts'
import { runEmbedded } from './run.ts'
import { LogShadow } from './shadow.ts'

test(
  'the same seed gives the same trace, and another seed a different one',
  { tags: 'ci' },
  async () => {
    const one = await runEmbedded(drawEmbedded(3))
    const again = await runEmbedded(drawEmbedded(3))
    const other = await runEmbedded(drawEmbedded(4))
    expect(one.hash).toBe(again.hash)
    expect(one.hash).not.toBe(other.hash)
  },
)

describe('the checks report', () => {
  type Row = readonly [name: string, checker: string, body: (shadow: LogShadow) => void]
  /** Twelve records, appended three at a time; the first six are durable. */
  const rows: readonly Row[] = [
    ['an offset that another record has', 'offset', (shadow) => shadow.appended(4)],
    ['an end before what was appended', 'lost', (shadow) => shadow.opened(0, 9)],
    [
      'an end before what was durable, after a power cut',
      'lost',
      (shadow) => {
        shadow.mayHaveLostTail = true
        shadow.opened(0, 3)
      },
    ],
    ['records that nobody appended', 'phantom', (shadow) => shadow.opened(0, 13)],
    [
      'records that were truncated in front',
      'undeleted',
      (shadow) => {
        shadow.startMin = 3
        shadow.opened(0, 12)
      },
    ],
    ['a start that nobody asked for', 'lost', (shadow) => shadow.opened(3, 12)],
    [
      'a part of what belongs together',
      'torn',
      (shadow) => {
        shadow.mayHaveLostTail = true
        shadow.opened(0, 7)
      },
    ],
    [
      'another record than the one that was written',
      'two values',
      (shadow) => shadow.read(2, OF_3),
    ],
    [
      'the state of another history',
      'snapshot',
      (shadow) => shadow.loaded(4, Buffer.from('state at 4, after number 99')),
    ],
    [
      'a log that was emptied on the way to a new beginning',
      'lost',
      (shadow) => {
        shadow.restarting = 50
        shadow.opened(0, 0)
      },
    ],
    [
      'a new beginning without its snapshot',
      'snapshot',
      (shadow) => {
        shadow.restarting = 50
        shadow.opened(50, 50)
        shadow.loadedNone(50)
      },
    ],
    ['a record beyond the end', 'phantom', (shadow) => shadow.read(12, OF_3)],
  ]
  const OF_3 = Buffer.from('number 3 '.padEnd(30, '3'))

  test.each(rows)('%s', (_name, checker, body) => {
    const shadow = new LogShadow()
    for (let offset = 0; offset < 12; offset += 3) {
      shadow.trying(3, 30)
      shadow.appended(offset)
    }
    shadow.durable(6)
    shadow.read(3, OF_3)
    expect(() => body(shadow)).toThrow(new RegExp(`^${checker}: `))
  })

  /** Change 0 is acknowledged, 1 is refused, and 2 and 3 are under way. */
  test.each<[string, string, number[]]>([
    ['an acknowledged change', 'lost', [2]],
    ['a refusal', 'phantom', [0, 1]],
    ['the order of the calls', 'phantom', [0, 3, 2]],
    ['that a change counts once', 'phantom', [0, 0]],
  ])('a state machine that ignores %s', (_name, checker, state) => {
    const shadow = new MachineShadow()
    for (let count = 0; count < 4; count++) shadow.trying()
    shadow.acknowledged(0, 0)
    shadow.refused(1)
    expect(() => shadow.opened(state)).toThrow(new RegExp(`^${checker}: `))
  })

  test('a state machine that loses what a read-only program has shown', () => {
    const shadow = new MachineShadow()
    shadow.shown([shadow.trying()])
    expect(() => shadow.opened([])).toThrow(/^lost: /)
  })

  test('a log that is damaged while its program is down', { tags: 'ci' }, async () => {
    const found = new Set<string>()
    for (const seed of [1, 2, 3, 4]) {
      const { failure } = await runEmbedded(
        { ...drawEmbedded(seed), faultKinds: ['kill'], faults: 5, machine: null },
        {
          whileDown: ({ machine: { volume } }) => {
            const path = '/data/log/log-0/00000000000000000000.log'
            const isThere = volume.has(path) && volume.file(path).image.sizeBytes > 100
            if (isThere) volume.flipBit(path, 80, 3)
          },
        },
      )
      if (failure !== null) found.add(failure instanceof Violation ? failure.checker : failure.name)
    }
    expect(found).toContain('lost')
  })
})

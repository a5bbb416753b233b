import { describe, expect, test } from 'vitest'
import { ZERO_UUID } from '#foundation/base'
import { metadataRecord } from '#kafka/metadata'
import { Cluster } from '../cluster.fixture.ts'
import { Harness } from './harness.fixture.ts'

describe('a subscription by regular expression', () => {
  const by = (regex: string) => ({ subscribedTopicNames: null, subscribedTopicRegex: regex })

  test('adds to the names, and follows new topics at the next heartbeat', () => {
    const core = new Harness(new Cluster({}, { t: 1, oa: 1, xoa: 1 }))
    expect(core.enter('a', { subscribedTopicRegex: 'o.*' })).toBe('2 [oa0 t0]')
    core.advance(1_000)
    core.written()
    core.cluster.grow('unrelated', 1)
    expect([core.beat('a', 2), core.written()]).toEqual(['2', ''])
    core.cluster.grow('ob', 1)
    expect(core.beat('a', 2)).toBe('3 [oa0 ob0 t0]')
    const moved = core.moved()
    expect([moved.beat('a', 3), moved.written()]).toEqual(['3', ''])
    core.checkReplay()
  })

  test('is stored while a member has it', () => {
    const core = new Harness()
    core.enter('a', by('t'))
    core.enter('b', by('t'))
    core.beat('a', 2, null, by(''))
    expect(core.written()).not.toContain('-16')
    core.beat('b', -1)
    expect(core.written()).toBe('-8:b -7:b -5:b -16:t 3')
  })

  test('passes over topics that the member may not describe, until the ACLs change', () => {
    const core = new Harness(new Cluster({}, { open: 1, secret: 1 }))
    const hidden = new Set(['secret'])
    core.context = { ...core.context, authorizeTopic: (name) => (hidden.has(name) ? 29 : 0) }
    expect(core.enter('a', by('.*'))).toBe('2 [open0]')
    hidden.clear()
    const right = {
      resourceType: 2,
      resourceName: 'secret',
      patternType: 3,
      operation: 8,
      permissionType: 3,
    }
    core.cluster.apply(
      metadataRecord('accessControlEntry', {
        id: ZERO_UUID,
        principal: 'User:a',
        host: '*',
        ...right,
      }),
    )
    core.advance(1_000)
    expect(core.beat('a', 2)).toBe('3 [open0 secret0]')
  })

  test('over many topics is searched in slices, and refused if it matches too many', () => {
    const names = Array.from({ length: 2_100 }, (_, index) => `${index}`.padEnd(240, 'x'))
    const core = new Harness(new Cluster({}, Object.fromEntries(names.map((name) => [name, 1]))))
    expect(core.enter('a', by('.*1999.*'))).toBe('1 []')
    expect(core.send('a', 1).heartbeatIntervalMs).toBe(100)
    core.advance(0)
    expect(core.beat('a', 1)).toBe(`2 [${names[1999]}0]`)
    core.enter('b', by('.*'))
    core.advance(0)
    expect(core.beat('b', 2)).toBe('error 128')
  })
})

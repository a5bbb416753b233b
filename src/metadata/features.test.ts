import { describe, expect, it } from 'vitest'
import {
  defaultFeatureLevels,
  METADATA_VERSION_LATEST,
  METADATA_VERSION_MIN,
  metadataVersionLevel,
  metadataVersionName,
  registeredRanges,
  supportedFeatures,
  supportOf,
} from './features.ts'

describe('metadata.version', () => {
  it.each([
    [7, '3.3-IV3'],
    [14, '3.6-IV2'],
    [17, '3.7-IV2'],
    [21, '3.9-IV0'],
    [25, '4.0-IV3'],
    [30, '4.3-IV0'],
    [33, '4.4-IV2'],
  ])('level %i is %s', (level, name) => {
    expect(metadataVersionName(level)).toBe(name)
    expect(metadataVersionLevel(name)).toBe(level)
  })

  it('ends where Apache Kafka 4.4 does', () => {
    expect(metadataVersionName(METADATA_VERSION_MIN - 1)).toBeUndefined()
    expect(metadataVersionName(METADATA_VERSION_LATEST + 1)).toBeUndefined()
    expect(metadataVersionLevel('4.5-IV0')).toBeUndefined()
  })

  it('maps a release to its last level', () => {
    expect(['4.3', '4.2', '4.0', '3.9', '3.2', '4', '4.'].map(metadataVersionLevel)).toEqual([
      30,
      29,
      25,
      21,
      undefined,
      undefined,
      undefined,
    ])
  })
})

describe('features', () => {
  it('give a new cluster no level that is not supported', () => {
    for (const metadataVersion of [7, 21, 30]) {
      for (const [name, level] of defaultFeatureLevels(metadataVersion)) {
        expect(level).toBeLessThanOrEqual(supportedFeatures.get(name)?.max ?? -1)
        expect(level).toBeGreaterThan(0)
      }
    }
    expect(defaultFeatureLevels(20).get('kraft.version')).toBeUndefined()
    expect(defaultFeatureLevels(21).get('kraft.version')).toBe(1)
    expect(defaultFeatureLevels(30).get('metadata.version')).toBe(30)
    const levelsOf = (name: string, versions: number[]) =>
      versions.map((version) => defaultFeatureLevels(version).get(name))
    expect(levelsOf('group.version', [21, 22])).toEqual([undefined, 1])
    expect(levelsOf('share.version', [27, 28, 30, 31])).toEqual([undefined, 1, 1, 2])
  })

  it.each([
    ['metadata.version', 6, 'unknown'],
    ['metadata.version', 33, 'implemented'],
    ['metadata.version', 34, 'unknown'],
    ['kraft.version', 2, 'unknown'],
    ['transaction.version', 2, 'implemented'],
    ['transaction.version', 3, 'unknown'],
    ['eligible.leader.replicas.version', 1, 'implemented'],
    ['group.version', 0, 'implemented'],
    ['group.version', 1, 'implemented'],
    ['group.version', 2, 'unknown'],
    ['share.version', 2, 'implemented'],
    ['share.version', 3, 'unknown'],
    ['streams.version', 1, 'tolerated'],
    ['constructor', 1, 'unknown'],
  ])('%s %i is %s', (name, level, kind) => {
    expect(supportOf(name, level).kind).toBe(kind)
  })

  it('are claimed up to a tolerated level that the cluster has, and never up to an unknown one', () => {
    const levels = { 'metadata.version': 34, 'streams.version': 1, 'group.version': 2, other: 1 }
    const ranges = registeredRanges(Object.entries(levels))
    expect(ranges).toEqual(new Map([...supportedFeatures, ['streams.version', { min: 0, max: 1 }]]))
    expect(ranges.get('metadata.version')).toEqual({ min: 7, max: 33 })
  })
})

import { describe, expect, it } from 'vitest'
import { applyRecords, CORDONED_LOG_DIRS, metadataRecord } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import { errorName } from '#kafka/protocol'
import { incrementalAlterConfigs } from '../cluster/configs.ts'
import { brokerRecord, clusterOf, contextOf, directoryOf, withTopic } from '../images.fixture.ts'
import { alterPartitionReassignments } from '../partitions/reassignments.ts'
import { checkAssignments, placeAssignments } from '../topics/partition-records.ts'

const BROKER = 4
const logDirs = [directoryOf(91), directoryOf(92)]

/** Three brokers, of which the third has two log dirs. */
function cordoning(cordonedLogDirs: string[]): MetadataImage {
  return applyRecords(clusterOf(2), [brokerRecord(3, { logDirs, cordonedLogDirs })])
}

describe('a broker whose log dirs are all cordoned', () => {
  const image = cordoning(logDirs)

  it('is named when too few brokers are left', () => {
    expect(placeAssignments(image.cluster, 1, 3, () => 0)).toMatchObject({
      error: {
        message: expect.stringMatching(/only 2 .* the cordoned broker\(s\) 3\.$/) as string,
      },
    })
  })

  it('is refused in a manual assignment, unlike one with a log dir left', () => {
    expect(checkAssignments(image.cluster, [[1, 3]], 0)).toMatchObject({
      error: { message: expect.stringContaining('broker 3, whose log directories') as string },
    })
    expect(checkAssignments(cordoning(logDirs.slice(1)).cluster, [[1, 3]], 0).ok).toBe(true)
  })

  it.each([
    [[1], [1, 3], 'INVALID_REPLICA_ASSIGNMENT'],
    [[1, 3], [3, 2], 'NONE'],
    [[1, 3], [1, 2], 'NONE'],
  ])('in a reassignment from %j to %j: %s', (from, replicas, outcome) => {
    const before = withTopic(image, 't', directoryOf(50), [{ replicas: from, isr: from }])
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, replicas }] }]
    const request = { timeoutMs: 0, allowReplicationFactorChange: true, topics }
    const { response } = alterPartitionReassignments(before, request, contextOf())
    expect(errorName(response.responses[0]?.partitions[0]?.errorCode ?? -1)).toBe(outcome)
  })
})

describe(CORDONED_LOG_DIRS, () => {
  const resource = { resourceType: BROKER, resourceName: '1' }

  function change(
    level: number,
    stored: string | null,
    value: string | null,
    isDirectToController = false,
  ) {
    const image = applyRecords(clusterOf(1), [
      metadataRecord('featureLevel', { name: 'metadata.version', featureLevel: level }),
      metadataRecord('config', { ...resource, name: CORDONED_LOG_DIRS, value: stored }),
    ])
    const configs = [{ name: CORDONED_LOG_DIRS, configOperation: value === null ? 1 : 0, value }]
    const request = { resources: [{ ...resource, configs }], validateOnly: false }
    const { response } = incrementalAlterConfigs(image, request, contextOf(), {
      isDirectToController,
    })
    const [answer] = response.responses
    return `${errorName(answer?.errorCode ?? -1)} ${answer?.errorMessage ?? ''}`.trim()
  }

  it('needs metadata.version 4.3-IV0, except to be removed', () => {
    const refusal =
      /^INVALID_CONFIG .* needs metadata.version 4.3-IV0, and the cluster has 4.2-IV1$/
    expect(change(29, null, '*')).toMatch(refusal)
    expect(change(29, '*', '*')).toMatch(refusal)
    expect(change(29, '*', null)).toBe('NONE')
    expect(change(30, null, '*')).toBe('NONE')
  })

  it('can only shrink in a request that no broker has checked', () => {
    expect(change(30, '/a', '/a,/b', true)).toMatch(/^INVALID_CONFIG .* Ask the broker/)
    expect(change(30, null, '*', true)).toMatch(/^INVALID_CONFIG/)
    expect(change(30, '/a,/b', '/b', true)).toBe('NONE')
    expect(change(30, '*', '', true)).toBe('NONE')
    expect(change(30, '*', null, true)).toBe('NONE')
  })
})

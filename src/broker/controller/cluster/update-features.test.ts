import { describe, expect, it } from 'vitest'
import { applyRecords, configResourceTypes, emptyImage, metadataRecord } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import { errorName } from '#kafka/protocol'
import { brokerRecord, contextOf, withTopic } from '../images.fixture.ts'
import { registerController, unregisterController } from './register-controller.ts'
import { updateFeatures } from './update-features.ts'

const context = { ...contextOf(), voterIds: [1, 2, 3] }

const [UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE] = [1, 2, 3]

function rangeOf(max: number) {
  return [{ name: 'metadata.version', minSupportedVersion: 7, maxSupportedVersion: max }]
}

/** metadata.version 29; brokers 1 and 2, controllers 1 to 3, all with the range 7 to 30. */
function imageOf(level = 29, brokerMax = 30, controllerMax = 30, controllers = [1, 2, 3]) {
  const image = applyRecords(emptyImage, [
    metadataRecord('featureLevel', { name: 'metadata.version', featureLevel: level }),
    brokerRecord(1, { features: rangeOf(30) }),
    brokerRecord(2, { features: rangeOf(brokerMax) }),
  ])
  const registered = controllers.map((controllerId) =>
    metadataRecord('registerController', {
      controllerId,
      incarnationId: 'bTIE0c12SJKpE9Kdr0FUAg',
      zkMigrationReady: false,
      endPoints: [],
      features: rangeOf(controllerId === 3 ? controllerMax : 30),
    }),
  )
  return applyRecords(image, registered)
}

function update(
  image: MetadataImage,
  level: number,
  upgradeType: number | undefined = UPGRADE,
  {
    feature = 'metadata.version',
    validateOnly = false,
    apiVersion = 1,
    allowDowngrade = false,
  } = {},
) {
  const featureUpdates = [{ feature, maxVersionLevel: level, upgradeType, allowDowngrade }]
  const request = { timeoutMs: 0, featureUpdates, validateOnly }
  const { records, response } = updateFeatures(image, request, context, { apiVersion })
  const after = applyRecords(image, records)
  return {
    error: errorName(response.errorCode),
    response,
    records,
    level: after.features.level(feature),
  }
}

describe('updateFeatures', () => {
  it('raises a level that all nodes know', () => {
    const { error, level, response } = update(imageOf(), 30)
    expect([error, level]).toEqual(['NONE', 30])
    expect(response.results).toEqual([
      { feature: 'metadata.version', errorCode: 0, errorMessage: null },
    ])
  })

  it('does not go back below address ranges or unregistered controllers', () => {
    const down = (from: number) => update(imageOf(from), 30, UNSAFE_DOWNGRADE).error
    expect([31, 32, 33].map(down)).toEqual(['NONE', ...Array(2).fill('INVALID_UPDATE_VERSION')])
    const { response } = update(imageOf(33), 32, UNSAFE_DOWNGRADE)
    expect(response.errorMessage).toContain('Records of 4.4-IV2 would be lost')
  })

  it('turns streams groups on only when every broker supports them', () => {
    const upgrade = (...maxima: number[]) => {
      const brokers = maxima.map((maxSupportedVersion, index) => {
        const features = [{ name: 'streams.version', minSupportedVersion: 0, maxSupportedVersion }]
        return brokerRecord(index + 1, { features })
      })
      return update(applyRecords(emptyImage, brokers), 1, UPGRADE, { feature: 'streams.version' })
    }
    expect(upgrade(1, 0).response.errorMessage).toContain('Broker 2 supports only versions 0 to 0')
    expect(upgrade(1, 1).error).toBe('NONE')
  })

  it('goes by the last mention of a feature, and says so once', () => {
    const featureUpdates = [25, 30].map((maxVersionLevel) => ({
      feature: 'metadata.version',
      maxVersionLevel,
      upgradeType: UPGRADE,
      allowDowngrade: false,
    }))
    const request = { timeoutMs: 0, featureUpdates, validateOnly: false }
    const info = { apiVersion: 1 }
    const decision = updateFeatures(imageOf(), request, context, info)
    expect(applyRecords(imageOf(), decision.records).features.metadataVersion).toBe(30)
    expect(decision.records).toHaveLength(1)
    expect(decision.response.results).toHaveLength(1)
  })

  it('changes nothing with validateOnly', () => {
    expect(update(imageOf(), 30, UPGRADE, { validateOnly: true }).records).toEqual([])
    expect(update(imageOf(), 99, UPGRADE, { validateOnly: true }).error).toBe(
      'INVALID_UPDATE_VERSION',
    )
  })

  it('lowers a level where no form of a record is lost, when it is said to be a downgrade', () => {
    expect(update(imageOf(), 25).error).toBe('INVALID_UPDATE_VERSION')
    for (const kind of [SAFE_DOWNGRADE, UNSAFE_DOWNGRADE]) {
      expect(update(imageOf(), 25, kind).level).toBe(25)
      expect(update(imageOf(), 22, kind).error).toBe('INVALID_UPDATE_VERSION')
      expect(update(imageOf(30), 29, kind).error).toBe('INVALID_UPDATE_VERSION')
      expect(update(imageOf(), 30, kind).error).toBe('INVALID_UPDATE_VERSION')
    }
    const old = { apiVersion: 0, allowDowngrade: true }
    expect(update(imageOf(), 25, UPGRADE, old).level).toBe(25)
  })

  it('refuses a level that one node does not support', () => {
    const messages = [imageOf(29, 29), imageOf(29, 30, 29), imageOf(29, 30, 30, [1, 2])].map(
      (image) => update(image, 30).response.errorMessage,
    )
    expect(messages).toEqual([
      expect.stringContaining('Broker 2 supports only versions 7 to 29'),
      expect.stringContaining('Controller 3 supports only versions 7 to 29'),
      expect.stringContaining('Controller 3 has not registered'),
    ])
  })

  it('knows about itself better than its registration, which may be older', () => {
    const old = metadataRecord('registerController', {
      controllerId: 1,
      incarnationId: 'bTIE0c12SJKpE9Kdr0FUAg',
      zkMigrationReady: false,
      endPoints: [],
      features: rangeOf(29),
    })
    expect(update(applyRecords(imageOf(), [old]), 30).error).toBe('NONE')
  })

  it.each([
    ['metadata.version', 31],
    ['metadata.version', 6],
    ['metadata.version', -1],
    ['kraft.version', 0],
    ['group.version', 2],
    ['made.up', 1],
  ])('refuses %s %i', (feature, level) => {
    expect(update(imageOf(), level, UPGRADE, { feature }).error).toBe('INVALID_UPDATE_VERSION')
    expect(update(imageOf(), level, UPGRADE, { feature }).records).toEqual([])
  })
})

describe('kraft.version', () => {
  const feature = 'kraft.version'
  const usual = {
    from: 0,
    to: 1,
    upgradeType: UPGRADE,
    metadataVersion: 30,
    brokerMax: 1,
    validateOnly: false,
    quorumProblem: null as string | null,
  }

  function decide(changes: Partial<typeof usual>) {
    const given = { ...usual, ...changes }
    const { to, upgradeType, validateOnly } = given
    const range = { name: feature, minSupportedVersion: 0, maxSupportedVersion: given.brokerMax }
    const image = applyRecords(emptyImage, [
      metadataRecord('featureLevel', {
        name: 'metadata.version',
        featureLevel: given.metadataVersion,
      }),
      brokerRecord(1, { features: [range] }),
    ])
    const quorum = { kraftVersion: given.from, quorumUpgradeProblem: () => given.quorumProblem }
    const featureUpdates = [{ feature, maxVersionLevel: to, upgradeType, allowDowngrade: false }]
    const request = { timeoutMs: 0, featureUpdates, validateOnly }
    return updateFeatures(image, request, { ...contextOf(), ...quorum }, { apiVersion: 1 })
  }

  it('is raised by the quorum, not by a feature record', () => {
    expect(decide({})).toMatchObject({
      records: [],
      response: { errorCode: 0 },
      upgradesQuorum: true,
    })
  })

  it.each([{ validateOnly: true }, { from: 1 }, { to: 0 }])('stays as it is with %j', (changes) => {
    const { records, response, upgradesQuorum = false } = decide(changes)
    expect([records, response.errorCode, upgradesQuorum]).toEqual([[], 0, false])
  })

  it.each([
    [{ from: 1, to: 0, upgradeType: UNSAFE_DOWNGRADE }, 'cannot be lowered'],
    [{ upgradeType: SAFE_DOWNGRADE }, 'does not go up'],
    [{ to: 2 }, 'supports only versions 0 to 1'],
    [{ metadataVersion: 20 }, '3.9-IV0'],
    [{ brokerMax: 0 }, 'Broker 1 supports only'],
    [{ quorumProblem: 'Voter 2 is missing.' }, 'Voter 2 is missing.'],
  ])('is refused with %j', (changes, reason) => {
    const { response, upgradesQuorum } = decide(changes)
    expect(response.errorMessage).toContain(reason)
    expect(upgradesQuorum).toBeUndefined()
  })
})

describe('eligible leader replicas', () => {
  const feature = 'eligible.leader.replicas.version'
  const ranges = [...rangeOf(30), { name: feature, minSupportedVersion: 0, maxSupportedVersion: 1 }]
  const { BROKER: resourceType } = configResourceTypes
  const minIsr = (resourceName: string, value: string) =>
    metadataRecord('config', { resourceType, resourceName, name: 'min.insync.replicas', value })
  const capable = applyRecords(imageOf(29, 30, 30, []), [
    ...[1, 2].map((id) => brokerRecord(id, { features: ranges })),
    ...[1, 2, 3].map((controllerId) =>
      metadataRecord('registerController', {
        controllerId,
        incarnationId: 'bTIE0c12SJKpE9Kdr0FUAg',
        zkMigrationReady: false,
        endPoints: [],
        features: ranges,
      }),
    ),
  ])
  const begin = (image: MetadataImage) => {
    const { records, error } = update(image, 1, UPGRADE, { feature })
    const { configs } = applyRecords(image, records)
    const valueOf = (name: string) => configs.of(resourceType, name).get('min.insync.replicas')
    return { error, records, ofAll: valueOf(''), ofOne: valueOf('1') }
  }

  it('are forgotten with the feature, but where nobody else may lead', () => {
    const { records } = begin(capable)
    const image = withTopic(applyRecords(capable, records), 'orders', 'bTIE0c12SJKpE9Kdr0FUAg', [
      { replicas: [1, 2], isr: [1], eligibleLeaderReplicas: [2] },
      { replicas: [1, 2], isr: [], leader: -1, eligibleLeaderReplicas: [2] },
    ])
    const { records: end } = update(image, 0, SAFE_DOWNGRADE, { feature })
    expect(applyRecords(image, end).topics.byName('orders')?.partitions).toMatchObject([
      { isr: [1], elr: [] },
      { isr: [2], elr: [] },
    ])
  })

  it('begin with one min.insync.replicas for all brokers, and store no default', () => {
    const own = applyRecords(capable, [minIsr('1', '2')])
    expect(begin(own)).toMatchObject({ error: 'NONE', ofAll: undefined, ofOne: undefined })
    const set = applyRecords(capable, [minIsr('', '3')])
    expect(begin(set)).toMatchObject({ error: 'NONE', ofAll: '3' })
    expect(begin(set).records).toHaveLength(1)
  })

  it('need a metadata.version that has records for them', () => {
    const level = metadataRecord('featureLevel', { name: 'metadata.version', featureLevel: 22 })
    const { error, records } = begin(applyRecords(capable, [level]))
    expect([error, records]).toEqual(['INVALID_UPDATE_VERSION', []])
  })
})

describe('registerController', () => {
  const request = {
    controllerId: 4,
    incarnationId: 'bTIE0c12SJKpE9Kdr0FUAg',
    zkMigrationReady: false,
    listeners: [{ name: 'CONTROLLER', host: 'c4', port: 9093, securityProtocol: 0 }],
    features: rangeOf(30),
  }

  it("records a controller's endpoints and features", () => {
    const { records } = registerController(imageOf(), request)
    expect(applyRecords(imageOf(), records).cluster.controllers.get(4)).toMatchObject({
      endpoints: request.listeners,
      features: new Map([['metadata.version', { min: 7, max: 30 }]]),
    })
  })

  it('needs a metadata.version that has a record for it', () => {
    const { records, response } = registerController(imageOf(14, 30, 30, []), request)
    expect([records, errorName(response.errorCode)]).toEqual([[], 'UNSUPPORTED_VERSION'])
  })
})

describe('unregisterController', () => {
  const unregister = (image: MetadataImage, controllerId: number) =>
    unregisterController(image, { controllerId }, { nodeId: 1 })

  it('forgets the controller', () => {
    const { records } = unregister(imageOf(33), 3)
    expect(
      [...applyRecords(imageOf(33), records).cluster.controllers.keys()].sort((a, b) => a - b),
    ).toEqual([1, 2])
  })

  it.each([
    [33, 1, 'INVALID_REQUEST'],
    [33, 4, 'CONTROLLER_ID_NOT_REGISTERED'],
    [32, 3, 'UNSUPPORTED_VERSION'],
  ])('at level %i refuses controller %i with %s', (level, id, error) => {
    const { records, response } = unregister(imageOf(level), id)
    expect([records, errorName(response.errorCode)]).toEqual([[], error])
  })
})

import { expect, test } from 'vitest'
import { ZERO_UUID } from '#foundation/base'
import {
  backupFeatureNames,
  backupRetentions,
  longestRetentionMs,
  STAMPS_KEY,
  stampsIn,
} from './archiver.ts'
import { applyRecords, configResourceTypes, emptyImage, metadataRecord } from './index.ts'

test("a broker's own stamps come first, so that those of others never push them out", () => {
  const records = ['a.1,b.1', 'c.2,a.1'].map((value, id) =>
    metadataRecord('config', {
      resourceType: configResourceTypes.BROKER,
      resourceName: `${id}`,
      name: STAMPS_KEY,
      value,
    }),
  )
  const { configs } = applyRecords(emptyImage, records)
  expect([stampsIn(configs, 0).join(), stampsIn(configs, 1).join()]).toEqual([
    'a.1,b.1,c.2',
    'c.2,a.1,b.1',
  ])
})

test.for<[string, string[][], number]>([
  ['the longest', [backupFeatureNames(2_000), backupFeatureNames(2 ** 40), []], 2 ** 40],
  ['for ever if one broker says so', [backupFeatureNames(2_000), backupFeatureNames(-1)], -1],
  ['for ever if one broker does not say', [backupFeatureNames(2_000), ['highwater.backup']], -1],
])("the backup's retention is %s", ([, namesOfBrokers, retentionMs]) => {
  const records = namesOfBrokers.map((names, brokerId) =>
    metadataRecord('registerBroker', {
      brokerId,
      incarnationId: ZERO_UUID,
      brokerEpoch: brokerId,
      endPoints: [],
      features: names.map((name) => ({ name, minSupportedVersion: 0, maxSupportedVersion: 1 })),
      rack: null,
    }),
  )
  const { cluster } = applyRecords(emptyImage, records)
  expect(longestRetentionMs(backupRetentions(cluster))).toBe(retentionMs)
})

import { expect, test } from 'vitest'
import { groupMetadataRecord, offsetTombstone } from '#kafka/coordinator-records'
import { fromHex } from '../bytes.ts'
import { internalDecoder } from './records.ts'

function shown(key: Uint8Array | null, value: Uint8Array | null): unknown[] | null {
  const record = { offset: 0, timestampMs: 0, key, value, headers: [] }
  const decoded = internalDecoder('__consumer_offsets')?.(record)
  return decoded ? [decoded.key, decoded.value].map((it) => it && JSON.parse(it.text)) : null
}

test("a classic group shows its members' topics, and the bytes of another protocol", () => {
  const names = { groupInstanceId: null, clientId: 'c', clientHost: '/h' }
  const member = { ...names, rebalanceTimeout: 1, sessionTimeout: 1, assignment: Buffer.from('x') }
  // Version 0, the topic 't', and no user data.
  const subscription = Buffer.from(fromHex('0000 00000001 0001 74 ffffffff'))
  const { key, value } = groupMetadataRecord('g', {
    protocolType: 'consumer',
    generation: 3,
    protocol: 'range',
    leader: 'm',
    currentStateTimestamp: 0,
    members: [{ ...member, memberId: 'm', subscription }],
  })
  expect(shown(key, value)).toMatchObject([
    { group: 'g' },
    { generation: 3, members: [{ memberId: 'm', subscription: ['t'], assignment: 'x' }] },
  ])
})

test('a deleted offset shows only its key, and other records and topics stay as they are', () => {
  expect(shown(offsetTombstone('g', 't', 2).key, null)).toEqual([
    { type: 'offset', group: 'g', topic: 't', partition: 2 },
    undefined,
  ])
  expect([shown(null, Buffer.of(1)), shown(fromHex('7fff'), Buffer.of(1))]).toEqual([null, null])
  expect(internalDecoder('orders')).toBeNull()
})

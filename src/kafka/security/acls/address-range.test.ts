import { BlockList } from 'node:net'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { present } from '#foundation/base'
import { addressBytes, addressText, isMappedIpv4 } from '../ip-address.ts'
import { parseRange, rangeHolds } from './address-range.ts'

const CLIENTS = ['10.1.2.3', '10.255.255.255', '200.1.1.1', '::1', 'fe80::1%1', '2001:db8::1']

/** What the CidrUtils of Apache Kafka 4.4.0 answer for the same ranges and clients. */
test.each([
  ['10.0.0.0/8', '10.1.2.3 10.255.255.255'],
  ['10.1.2.3/8', '10.1.2.3 10.255.255.255'],
  ['010.0.0.0/08', '10.1.2.3 10.255.255.255'],
  ['10.1.2.2/31', '10.1.2.3'],
  ['10.1.2.3/32', '10.1.2.3'],
  ['128.0.0.0/1', '200.1.1.1'],
  ['0.0.0.0/0', '10.1.2.3 10.255.255.255 200.1.1.1'],
  ['::/0', '::1 fe80::1%1 2001:db8::1'],
  ['::1/-0', '::1 fe80::1%1 2001:db8::1'],
  ['::1/128', '::1'],
  ['[::1]/128', '::1'],
  ['::1/+128', '::1'],
  ['::1/0128', '::1'],
  ['fe80::%1/10', 'fe80::1%1'],
  ['2001:DB8::/32', '2001:db8::1'],
  ['02001:db8::/32', '2001:db8::1'],
  ['::010.0.0.0/104', ''],
])('%s holds %s', (text, held) => {
  const range = present(parseRange(text), 'The range is well formed')
  const holds = (client: string) => rangeHolds(range, present(addressBytes(client), client))
  expect(CLIENTS.filter(holds).join(' ')).toBe(held)
})

test('a malformed range is none', () => {
  const texts =
    '/ /8 10.0.0.0/ 10.0.0/8 10.0.0.256/8 10.0.0.0/33 10.0.0.0/008 10.0.0.0/+8 10.0.0.0/8/8 host/8 ::1/129 ::1/-1 1::2::3/8 ::ffff:10.0.0.0/104'
  expect(texts.split(' ').filter((text) => parseRange(text) !== null)).toEqual([])
})

test.each([
  ['ipv4', 4],
  ['ipv6', 16],
] as const)("%s ranges hold what Node's BlockList holds", async (family, size) => {
  const bits = fc.integer({ min: 0, max: 8 * size })
  const networks = fc.uint8Array({ minLength: size, maxLength: size }).map((it) => Buffer.from(it))
  await fc.assert(
    fc.property(networks, bits, bits, (network, prefixBits, flipped) => {
      const address = Buffer.from(
        network.map((byte, index) =>
          index === flipped >> 3 ? byte ^ (0x80 >> (flipped % 8)) : byte,
        ),
      )
      fc.pre(!isMappedIpv4(network) && !isMappedIpv4(address))
      const list = new BlockList()
      list.addSubnet(addressText(network), prefixBits, family)
      const range = present(parseRange(`${addressText(network)}/${prefixBits}`), 'It is a range')
      expect(rangeHolds(range, address)).toBe(list.check(addressText(address), family))
    }),
  )
})

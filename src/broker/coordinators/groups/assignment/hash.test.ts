import { expect, it } from 'vitest'
import { Prng } from '#foundation/base'
import { field, message, Reader } from '#kafka/codec'
import { hash64 } from '#kafka/coordinator-records'
import { applyRecords, emptyImage } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import { randomLog } from './clusters.fixture.ts'
import { groupHash } from './hash.ts'

/** By seed, as the classes of Apache Kafka 4.4.0 compute them. */
const HASHES = [
  5123293328047312996n,
  7796964732971814720n,
  4930125163672148307n,
  -4851911141185704920n,
  0n,
  4153631237408607805n,
  6230825228037359632n,
  438555833055723685n,
  -7678305252993776313n,
  0n,
  53393089820556293n,
  0n,
]

const namesOf = ({ topics }: MetadataImage): string[] => Array.from(topics, ({ name }) => name)

it("computes Apache Kafka's hash, whatever the order of the names", () => {
  const hashes = HASHES.map((_, seed) => {
    const image = applyRecords(emptyImage, randomLog(new Prng(seed)))
    return groupHash([...namesOf(image).toReversed(), 'no topic', ...namesOf(image)], image)
  })
  expect(hashes).toEqual(HASHES)
})

it('notices a new rack, although the topics are the same objects', () => {
  const log = randomLog(new Prng(HASHES.findIndex((hash) => hash !== 0n)))
  const moves = log.flatMap((record) =>
    record.type === 'registerBroker' ? { ...record, value: { ...record.value, rack: 'new' } } : [],
  )
  const before = applyRecords(emptyImage, log)
  const names = namesOf(before)
  const hashes = [before, applyRecords(before, moves)].map((image) => groupHash(names, image))
  expect(hashes[1]).not.toBe(hashes[0])
  expect(hashes[1]).toBe(groupHash(names, applyRecords(emptyImage, [...log, ...moves])))
})

it('keeps all 64 bits in a record', () => {
  const Value = message(
    { name: 'Value', versions: [0, 0], flexibleSince: 0 },
    { hash: field(hash64, { tag: 0 }) },
  )
  const again = HASHES.map((hash) => Value.decode(new Reader(Value.toBuffer(0, { hash })), 0).hash)
  expect(again).toEqual(HASHES)
})

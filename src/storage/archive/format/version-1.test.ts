/**
 * `version-1.json` holds the objects of two archives as version 1 of the format wrote them. They
 * must open for ever: never write that file anew.
 */
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import type { ArchiveReader } from '../index.ts'
import { HOUR_MS, Shelf, START_MS } from '../shelf.fixture.ts'

const ARCHIVES = JSON.parse(
  readFileSync(new URL('version-1.json', import.meta.url), 'utf8'),
) as Record<string, Record<string, string>>
const ORDERS = 'orders/ünï/0'

function shelfOf(kind: string): Shelf {
  const shelf = new Shelf({ seed: 2, key: kind === 'plain' ? undefined : Buffer.alloc(32, 7) })
  for (const [key, bytes] of Object.entries(ARCHIVES[kind] ?? {})) {
    shelf.store.plant(key, Buffer.from(bytes, 'base64'))
  }
  return shelf
}

/** Each point's file and logs as text. */
async function contentsOf(reader: ArchiveReader): Promise<string[]> {
  const lines: string[] = []
  for (const { id } of await reader.points()) {
    const point = await reader.load(id)
    const words = [String(await reader.readFile(point, 'metadata'))]
    for (const { extents } of point.logs.values()) {
      for await (const { block, bytes } of reader.read(extents)) {
        words.push(`${String(bytes)}@${block.offset}`)
      }
    }
    lines.push(words.join(' '))
  }
  return lines
}

describe.each(['plain', 'encrypted'])('an archive of version 1, %s', (kind) => {
  const contents = [
    'metadata first@0 second@10 gone@0',
    'metadata first@0 merged@10 third@20',
    'new first@0 merged@10 third@20',
  ]

  it('opens whole', async () => {
    const reader = await shelfOf(kind).reader()
    expect(reader.identity).toMatchObject({ id: 'a', kind: 'cluster', createdMs: START_MS })
    expect(await contentsOf(reader)).toEqual(contents)
    expect(await reader.verify({})).toMatchObject({ problems: [], pointCount: 3 })
    const point = await reader.load((await reader.points())[1]?.id ?? '')
    expect(point).toMatchObject({
      timeMs: START_MS + HOUR_MS + 10_000,
      isExact: false,
      doubts: ['A doubt.'],
      gaps: [{ log: 'x', offset: 1, offsetEnd: 4, noticedMs: START_MS }],
    })
    expect(point.logs.get(ORDERS)).toMatchObject({
      start: 5,
      end: 30,
      wholeCopyBytes: 11,
      currentAtMs: START_MS + HOUR_MS,
      extents: [
        { offsetEnd: 10, mark: 3, oldestMs: START_MS - 5, newestMs: START_MS },
        { offsetEnd: 20, mark: -1, oldestMs: -1, newestMs: 2 ** 63 },
        { offsetEnd: 30, mark: 3, newestMs: START_MS + HOUR_MS },
      ],
    })
  })

  it('is continued and cleaned by a writer of today', async () => {
    const shelf = shelfOf(kind)
    shelf.clock.advance(HOUR_MS)
    const scribe = await shelf.scribe('', { mayBegin: false })
    await scribe.append(ORDERS, Buffer.from('fourth'))
    await scribe.commitBase()
    expect(await scribe.writer.clean()).toEqual({ points: 1, packs: 0 })
    expect(await contentsOf(await shelf.reader())).toEqual([
      ...contents,
      `${contents[2]} fourth@30`,
    ])
  })
})

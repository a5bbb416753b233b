import { describe, expect, it } from 'vitest'
import { RecentBytes } from './segment.ts'

const text = (parts: readonly Buffer[] | null): string | null =>
  parts === null ? null : Buffer.concat(parts).toString()

describe('RecentBytes', () => {
  it('returns the bytes that were added since the last take, once', () => {
    const recent = new RecentBytes()
    recent.add(Buffer.from('ab'), 10)
    recent.add(Buffer.from('c'), 12)
    expect(text(recent.take(10, 13))).toBe('abc')
    expect(recent.take(10, 13)).toBeNull()
    recent.add(Buffer.from('d'), 13)
    expect(text(recent.take(13, 14))).toBe('d')
  })

  it('keeps copies, because the memory of a request is reused', () => {
    const recent = new RecentBytes()
    const bytes = Buffer.from('ab')
    recent.add(bytes, 0)
    bytes.fill(0)
    expect(text(recent.take(0, 2))).toBe('ab')
  })

  it.each([
    ['from further back', 9, 12],
    ['from further on', 11, 12],
    ['to further on', 10, 13],
  ])('returns null for a range that differs from its own: %s', (_, start, end) => {
    const recent = new RecentBytes()
    recent.add(Buffer.from('ab'), 10)
    expect(recent.take(start, end)).toBeNull()
  })

  it('starts over after a gap or a truncation', () => {
    const recent = new RecentBytes()
    recent.add(Buffer.from('ab'), 10)
    recent.add(Buffer.from('c'), 11)
    expect(text(recent.take(11, 12))).toBe('c')
  })

  it('keeps no copy of large appends', () => {
    const recent = new RecentBytes()
    recent.add(Buffer.alloc(16_000), 0)
    recent.add(Buffer.alloc(1_000), 16_000)
    recent.add(Buffer.alloc(1_000), 17_000)
    expect(recent.take(0, 18_000)).toBeNull()
    recent.add(Buffer.from('a'), 18_000)
    expect(text(recent.take(18_000, 18_001))).toBe('a')
  })
})

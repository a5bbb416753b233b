import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { textOfFile } from '../text/index.ts'
import { decodeSecretText, decodeText, toUtf8 } from './decode.ts'
import { InputError } from './input-error.ts'

const CAUSE = 'UTF-16 without a byte order mark'
const TEXT = 'log.dirs=/srv/données\nname=Zürich\n'

/** As Notepad, PowerShell and iconv save it. */
const savedAs: Readonly<Record<string, (text: string) => Buffer>> = {
  'UTF-8': (text) => Buffer.from(text),
  'UTF-8 with a mark': (text) => Buffer.from(`\ufeff${text}`),
  'UTF-16 with a mark': (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  'UTF-16BE with a mark': (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
}

async function* inPieces(bytes: Buffer, size: number): AsyncGenerator<Buffer> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size)
}

async function streamed(bytes: Buffer, size: number, expectsZeros = false): Promise<Buffer> {
  const parts: Buffer[] = []
  for await (const part of toUtf8(inPieces(bytes, size), expectsZeros)) parts.push(part)
  return Buffer.concat(parts)
}

describe('a text', () => {
  it.each(Object.keys(savedAs))('is the same, saved as %s', async (name) => {
    const bytes = savedAs[name]?.(TEXT) ?? Buffer.alloc(0)
    expect(decodeText(bytes)).toBe(TEXT)
    expect((await streamed(bytes, 64)).toString()).toBe(TEXT)
  })

  it('may consist of only a byte order mark', async () => {
    for (const save of Object.values(savedAs)) {
      expect(decodeText(save(''))).toBe('')
      expect(await streamed(save(''), 1)).toHaveLength(0)
    }
  })

  it('with a byte order mark may arrive in pieces of any size', async () => {
    const marked = Object.keys(savedAs).filter((name) => name.endsWith('mark'))
    const anyText = fc.string({ unit: 'grapheme', maxLength: 20 }).map((text) => `a${text}`)
    const property = fc.property(
      anyText,
      fc.constantFrom(...marked),
      fc.integer({ min: 1, max: 9 }),
      async (text, name, size) => {
        const bytes = savedAs[name]?.(text) ?? Buffer.alloc(0)
        expect((await streamed(bytes, size)).toString()).toBe(text)
        expect(decodeText(bytes)).toBe(text)
      },
    )
    await fc.assert(property)
  })

  it.each([
    ['Windows-1252', Buffer.from('a\nZ\u00fcrich', 'latin1'), '0xfc in line 2 after "Z"'],
    ['UTF-32', Buffer.of(0xff, 0xfe, 0, 0, 65, 0, 0, 0), 'UTF-32'],
    ['half a character of UTF-16', Buffer.of(0xff, 0xfe, 65, 0, 66), 'half a character'],
    ['zero bytes', Buffer.from('a\nb\0'), 'line 2 holds a zero byte'],
  ])('is refused with its cause: %s', (_, bytes, cause) => {
    expect(() => decodeText(bytes)).toThrow(InputError)
    expect(() => decodeText(bytes)).toThrow(cause)
  })

  it.each([TEXT, 'a', 'Привет\nмир\n', '\n\nZürich'])(
    'in UTF-16 without a mark is refused with its cause: %j',
    async (text) => {
      for (const bytes of [Buffer.from(text, 'utf16le'), Buffer.from(text, 'utf16le').swap16()]) {
        for (const decode of [decodeText, decodeSecretText, textOfFile]) {
          expect(() => decode(bytes)).toThrow(CAUSE)
        }
        await expect(streamed(bytes, 64)).rejects.toThrow(CAUSE)
      }
    },
  )

  it('may contain U+FFFD, which is not mistaken for an invalid byte', () => {
    expect(decodeText(Buffer.from('a\ufffd'))).toBe('a\ufffd')
    const bytes = Buffer.concat([Buffer.from('\ufffd'), Buffer.of(0xe9)])
    expect(() => decodeText(bytes)).toThrow('0xe9 after "\ufffd"')
  })
})

describe('a byte stream whose fields zero bytes separate', () => {
  it.each([
    'k\0v\n',
    'k\0vv',
    'k001\0v1\n'.repeat(9),
    'ab\0\n'.repeat(9),
    '\0\0\0\u0001a\n'.repeat(9),
    '\u00ff\n',
  ])('passes as it is: %j', async (text) => {
    const bytes = Buffer.from(text, 'latin1')
    expect(await streamed(bytes, 100, true)).toEqual(bytes)
    expect(await streamed(bytes, 1, true)).toEqual(bytes)
  })
})

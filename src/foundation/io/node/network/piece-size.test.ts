import { expect, test } from 'vitest'
import { PieceSize } from './piece-size.ts'

const KIB = 1024
const MIB = 1024 * KIB

test('pieces stay small for what the kernels can buffer, and grow for a reader that keeps up', () => {
  const size = new PieceSize(false)
  size.noteSent(4 * MIB, 1)
  expect(size.bytesMax).toBe(256 * KIB)
  size.noteSent(1000 * MIB, 1)
  expect(size.bytesMax).toBe(2 * MIB)
})

test('one slow piece makes them small again', () => {
  const size = new PieceSize(false)
  size.noteSent(1000 * MIB, 1)
  size.noteSent(2 * MIB, 1001)
  expect(size.bytesMax).toBe(256 * KIB)
})

test('encrypted pieces never grow', () => {
  const size = new PieceSize(true)
  size.noteSent(1000 * MIB, 1)
  expect(size.bytesMax).toBe(256 * KIB)
})

import type { Entropy } from '../entropy.ts'

export const nodeEntropy: Entropy = {
  // Loading the module takes milliseconds, and a program that opens an existing log never needs it.
  randomBytes: (size) => process.getBuiltinModule('node:crypto').randomBytes(size),
  random: () => Math.random(),
}

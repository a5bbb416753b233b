/** The simulated world, which the profiles in this folder share with `highwater/testing`. */
export * from '../src/world/index.ts'

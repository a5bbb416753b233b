export { Violation } from '../src/world/index.ts'

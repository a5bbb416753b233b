export { Violation } from '#foundation/simulated'

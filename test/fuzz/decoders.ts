/**
 * The mutated inputs of `decoders.test.ts`, as many as you like. An input that fails is made shorter, printed with the command that reads it again, and added to
 * the target's corpus.
 *
 *     node test/fuzz/decoders.ts [--target T,…] [--inputs 20000] [--seed N]     so many inputs for each target
 *     node test/fuzz/decoders.ts --target T --input 'LINE'                      one input again: as the corpus writes it
 */
import { takeSteps } from './steps.ts'
import { randomInt } from 'node:crypto'
import { parseArgs } from 'node:util'
import type { ChildReport } from './decoders/child.ts'
import { addFound, readContent } from './decoders/corpus.ts'
import { judge, watchBuffers } from './decoders/judge.ts'
import { fuzzDecoders, problemOf } from './decoders/supervise.ts'
import { targetOf, targets } from './decoders/targets.ts'

const { values } = parseArgs({
  options: {
    target: { type: 'string' },
    inputs: { type: 'string', default: '20000' },
    seed: { type: 'string', default: String(randomInt(1, 1_000_000)) },
    input: { type: 'string' },
  },
})
const chosen = values.target?.split(',').map(targetOf) ?? targets

if (values.input === undefined) {
  console.log(`seed ${values.seed}`)
  const names = chosen.map(({ name }) => name)
  const task = { targets: names, seed: Number(values.seed), inputsPerTarget: Number(values.inputs) }
  await fuzzDecoders(task, show)
} else {
  const target = targetOf(values.target ?? '')
  watchBuffers()
  await takeSteps()
  const fate = await judge(target, readContent(values.input))
  console.log(`${target.name}: ${fate} in ${await takeSteps()} steps`)
}

function show(report: ChildReport): void {
  const { target, inputs, read, failure } = report
  console.log(`${target}: ${inputs} inputs, ${read} of them read`)
  const problem = problemOf(report)
  if (problem === null) return
  process.exitCode = 1
  console.log(problem)
  if (failure === null) return
  const name = addFound(target, readContent(failure.content))
  console.log(`added to test/fuzz/corpus/${target}.txt as ${name}`)
}

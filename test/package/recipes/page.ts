/** The files and commands of the page of recipes. The tests take them from there, so the two cannot differ. */
import { RECIPES, stepsOfPage } from '../../docs/pages.ts'

const steps = stepsOfPage(RECIPES)

/** The block after "Save this as `name`". */
export function recipeFile(name: string): string {
  const step = steps.find((it) => it.kind === 'save' && it.file === name)
  if (step === undefined) throw new Error(`Cannot find the file ${name} in ${RECIPES}`)
  return step.code
}

/** The line of a shell block that contains `words`. There must be exactly one. */
export function recipeCommand(words: string): string {
  const lines = steps.flatMap((it) => (it.kind === 'shell' ? it.code.split('\n') : []))
  const [line, ...others] = lines.filter((it) => it.includes(words))
  if (line !== undefined && others.length === 0) return line
  throw new Error(`Cannot find exactly one command with '${words}' in ${RECIPES}`)
}

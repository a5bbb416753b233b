/** The check with which all library calls reject unknown options. */
import { closestKey } from './closest-key.ts'

/** The names of options. The type checker keeps such a list complete. */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>

/**
 * Why a call cannot take these options, to follow "Cannot <action>: ". Null if it can. It quotes no
 * value, because one may be a secret.
 *
 * An unknown option that is undefined asks for nothing, so it passes: spreading leaves such keys.
 *
 * @param known its own keys are the options of the call
 * @param adviceOn may replace the guess at what an unknown name was meant to be
 */
export function optionsProblem(
  options: unknown,
  known: object,
  adviceOn?: (name: string) => string | undefined,
): string | null {
  if (options === undefined) return null
  // A signal, a promise or a Map has no keys, and would pass for no options.
  const kind = Object.prototype.toString.call(options)
  if (kind !== '[object Object]' && kind !== '[object Module]')
    return `its options must be an object, not ${kind.slice('[object '.length, -1)}`
  for (const name of Object.keys(options as object)) {
    if (Object.hasOwn(known, name) || Reflect.get(options as object, name) === undefined) continue
    const names = Object.keys(known)
    const advice = adviceOn?.(name) ?? guess(name, names)
    const takes = `It takes ${names.join(', ') || 'no options'}`
    return `it has no option '${name}'. ${advice ? `${advice} ` : ''}${takes}`
  }
  return null
}

function guess(name: string, names: readonly string[]): string | undefined {
  const byLowerCase = new Map(names.map((it) => [it.toLowerCase(), it]))
  const near = closestKey(name, byLowerCase.keys(), Math.ceil(name.length / 3))
  return near && `Did you mean '${byLowerCase.get(near)}'?`
}

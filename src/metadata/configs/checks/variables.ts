import { brokerConfig } from '../broker/broker-configs.ts'

/** Broker key → the environment variable that its value comes from. */
export type Variables = ReadonlyMap<string, string>

export const NO_VARIABLES: Variables = new Map()

/** The key as a message shows it: people look for what they have written. */
export function named(key: string, variables: Variables): string {
  const variable = variables.get(key)
  return variable === undefined ? key : `${key} (${variable})`
}

/** Writes behind each of Highwater's keys in a message the variable that has set it, once. */
export function nameVariables(message: string, variables: Variables): string {
  let told = message
  for (const key of variables.keys()) {
    const name = named(key, variables)
    if (brokerConfig(key) === undefined || !told.includes(key) || told.includes(name)) continue
    const word = new RegExp(`(?<![\\w.-])${key.replaceAll('.', '\\.')}(?![\\w-]|\\.\\w)`)
    told = told.replace(word, () => name)
  }
  return told
}

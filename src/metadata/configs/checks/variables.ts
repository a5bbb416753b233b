import { brokerConfig } from '../broker/broker-configs.ts'

/** Broker key → the environment variable that its value comes from. */
export type Variables = ReadonlyMap<string, string>

export const NO_VARIABLES: Variables = new Map()

/** The key and, if there is one, the variable that set it, so that users can find it. */
export function named(key: string, variables: Variables): string {
  const variable = variables.get(key)
  return variable === undefined ? key : `${key} (${variable})`
}

/** Adds the variable's name after the first mention of each known key in a message. */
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

/** Validates a node's static configuration, and changes to its dynamic configuration. */
import { brokerConfig } from '../broker/broker-configs.ts'
import { withoutListenerPrefix } from '../broker/listener-keys.ts'
import {
  checkBrokerRelations,
  checkLogTimes,
  warnOfAssignors,
  warnOfContradictions,
  warnOfHindered,
} from './broker-relations.ts'
import { BrokerSettings } from '../broker-settings.ts'
import { isSensitive } from '../definition.ts'
import type { ConfigDefinition } from '../definition.ts'
import { foreignKey } from './foreign-keys.ts'
import { planListeners } from '../listeners.ts'
import { checkOtherKeys, nameVariables, NO_VARIABLES } from './other-keys.ts'
import { slipOf } from './slips.ts'
import { parseConfig } from '../value.ts'
import type { ConfigProblem } from '../value.ts'
import type { Variables } from './other-keys.ts'

/** The outcome of reading a node's configuration. */
export interface CheckedBrokerConfigs {
  /** Usable if there are no errors. */
  readonly settings: BrokerSettings
  /** The node must not start with any of them. */
  readonly errors: readonly ConfigProblem[]
  /** These stop a node too, but no command that only reads its settings. */
  readonly refusals: readonly ConfigProblem[]
  /** Logged once each; the node still starts. */
  readonly warnings: readonly ConfigProblem[]
}

/**
 * Checks a node's static configuration: single values, their relations, and unknown keys.
 *
 * @param variables lets messages name the environment variable that set a key
 */
export function checkBrokerConfigs(
  properties: ReadonlyMap<string, string>,
  variables: Variables = NO_VARIABLES,
): CheckedBrokerConfigs {
  const errors: ConfigProblem[] = []
  const warnings: ConfigProblem[] = []
  for (const [key, text] of properties) {
    const definition = definitionOf(key)
    const parsed = definition === undefined ? null : parseConfig(key, definition, text)
    if (parsed?.ok === false) errors.push(parsed.problem)
  }
  const settings = new BrokerSettings(properties)
  if (errors.length === 0) {
    errors.push(...checkBrokerRelations(settings), ...planListeners(settings).problems)
  }
  const isOwn = (key: string): boolean => definitionOf(key) !== undefined
  const others = checkOtherKeys(properties, isOwn, variables)
  warnings.push(
    ...warnOfContradictions(settings),
    ...warnOfHindered(settings),
    ...warnOfAssignors(settings),
  )
  const tell = (problem: ConfigProblem): ConfigProblem => {
    return { ...problem, message: nameVariables(problem.message, variables) }
  }
  return {
    settings,
    errors: [...others.errors, ...errors.map(tell)],
    refusals: others.refusals,
    warnings: [...others.warnings, ...warnings.map(tell)],
  }
}

/** True for passwords, and for unknown keys, because those may hold passwords too. */
export function mayBeSecret(key: string): boolean {
  const definition = definitionOf(key)
  return definition === undefined || isSensitive(definition)
}

/** The declaration behind a key, with or without a listener's prefix. */
function definitionOf(key: string): ConfigDefinition | undefined {
  return brokerConfig(withoutListenerPrefix(key) ?? key)
}

/**
 * Checks new dynamic values. Unknown keys are accepted, as in Apache Kafka, unless they are
 * slips (`slips.ts`).
 *
 * @param scope `broker`: for one broker; `default`: for all brokers
 */
export function checkDynamicBrokerConfigs(
  overrides: ReadonlyMap<string, string>,
  scope: 'broker' | 'default',
): ConfigProblem[] {
  const problems: ConfigProblem[] = []
  for (const [key, text] of overrides) {
    const definition = definitionOf(key)
    const refusal = definition === undefined ? refuseUnknown(key) : refuseUpdate(definition, scope)
    if (refusal !== null) {
      problems.push({ key, value: text, message: `Cannot set ${key}: ${refusal}` })
    } else if (definition !== undefined) {
      const parsed = parseConfig(key, definition, text)
      if (!parsed.ok) problems.push(parsed.problem)
    }
  }
  return problems.length > 0 ? problems : checkLogTimes(new BrokerSettings(overrides))
}

function refuseUnknown(key: string): string | null {
  const foreign = foreignKey(key)
  if (foreign?.treatment === 'refuse') return foreign.reason
  const meant = slipOf(key)?.meant
  return meant === undefined ? null : `no such broker configuration, did you mean ${meant}?`
}

function refuseUpdate({ update }: ConfigDefinition, scope: 'broker' | 'default'): string | null {
  if (update === 'read-only')
    return 'it can only be changed in the configuration file, by a restart'
  if (update === 'per-broker' && scope === 'default') {
    return 'it belongs to a single broker and has no default for all of them'
  }
  return null
}

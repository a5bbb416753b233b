/** `schema config`: shows or sets the compatibility level. */

import { InvalidArgumentError, Option } from 'commander'
import type { Command } from 'commander'
import { LEVELS } from '#client/registry'
import type { SchemaRegistry } from '#client/registry'
import { examples, printJson, printText } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import { useRegistry, withRegistry } from './use-registry.ts'
import type { SchemaOptions } from './use-registry.ts'

interface ConfigOptions extends SchemaOptions {
  readonly level?: string
  readonly policy?: string
  readonly validateNewSchemas?: 'true' | 'false'
}

const POLICIES = ['STRICT', 'LENIENT']

export function register(schema: Command): void {
  const command = schema
    .command('config')
    .description('Show or set the compatibility level')
    .argument('[subject]', 'default: all subjects without a level of their own')
    .option('--level <level>', `set it: ${LEVELS.join(', ')}`, oneOf(LEVELS))
    .option(
      '--policy <policy>',
      'STRICT, or LENIENT: a JSON Schema may gain and lose optional properties',
      oneOf(POLICIES),
    )
    .addOption(
      new Option(
        '--validate-new-schemas <boolean>',
        'false: also take schemas that only older registries accept, such as one with an invalid default',
      ).choices(['true', 'false']),
    )
  withRegistry(command)
    .addHelpText(
      'after',
      examples(
        'highwater schema config',
        'highwater schema config orders-value --level FULL_TRANSITIVE',
      ),
    )
    .action((subject: string | undefined, options: ConfigOptions) =>
      useRegistry(options, subject, (registry) => configure(registry, subject ?? null, options)),
    )
}

function oneOf(words: readonly string[]): (text: string) => string {
  return (text) => {
    const word = words.find((it) => it === text.toUpperCase().replace('-', '_'))
    if (word === undefined) throw new InvalidArgumentError(`It must be one of ${words.join(', ')}.`)
    return word
  }
}

async function configure(
  registry: SchemaRegistry,
  subject: string | null,
  options: ConfigOptions,
): Promise<void> {
  if (options.level ?? options.policy ?? options.validateNewSchemas) {
    await registry.setConfig(subject, {
      compatibilityLevel: options.level,
      compatibilityPolicy: options.policy,
      validateNewSchemas: options.validateNewSchemas && options.validateNewSchemas === 'true',
    })
  }
  const [own, general] = await Promise.all([registry.config(subject), registry.config(null)])
  const isInherited = !own.compatibilityLevel
  const level = own.compatibilityLevel ?? general.compatibilityLevel
  const policy = own.compatibilityPolicy ?? general.compatibilityPolicy ?? 'STRICT'
  const validateNewSchemas = own.validateNewSchemas ?? general.validateNewSchemas ?? true
  if (options.format === 'json')
    return printJson({ subject, level, isInherited, policy, validateNewSchemas })
  const owner = subject === null ? 'The registry' : `Subject '${subject}'`
  const more = policy === 'STRICT' ? '' : `, and the policy ${policy}`
  const lax = validateNewSchemas ? '' : '. New schemas are not validated'
  printText(
    oneLine(`${owner} has the ${isInherited ? "registry's " : ''}level ${level}${more}${lax}`),
  )
}

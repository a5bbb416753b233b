/** `schema register`: adds a schema as the next version of a subject. */

import type { Command } from 'commander'
import { orAbsent, readableReasons, REFUSALS, RegistryError } from '#client/registry'
import type { SchemaRegistry } from '#client/registry'
import { examples, printJson, printText } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import {
  adviceOnImports,
  readSubmission,
  submitWithImports,
  withReasons,
  withSubmission,
} from './submission.ts'
import type { Submission, SubmissionOptions } from './submission.ts'
import { useRegistry } from './use-registry.ts'

const HELP = `
The files that a .proto file imports are registered first, each under its name in the import, as serializers do.
An import without a file refers to the latest version of the subject with that name.
`

export function register(schema: Command): void {
  const command = schema
    .command('register')
    .description("Add a schema as a subject's next version, unless the subject has it")
    .argument('<subject>', 'usually TOPIC-value or TOPIC-key')
    .argument('<file>', 'Avro, Protobuf or JSON Schema; - for stdin')
  withSubmission(command)
    .addHelpText(
      'after',
      examples(
        'highwater schema register orders-value order.avsc',
        'highwater schema register orders-value order.avsc --reference shop.Address=address@2',
        'highwater schema register orders-value protos/shop/order.proto -I protos',
      ) + HELP,
    )
    .action((subject: string, path: string, options: SubmissionOptions) =>
      useRegistry(options, undefined, (registry) => registerFile(registry, subject, path, options)),
    )
}

interface Registered {
  readonly subject: string
  readonly version: number
  readonly id: number
  readonly isNew: boolean
}

async function registerFile(
  registry: SchemaRegistry,
  subject: string,
  path: string,
  options: SubmissionOptions,
): Promise<void> {
  const file = await readSubmission(path, options)
  const results: Registered[] = []
  await submitWithImports(registry, subject, file, options.reference ?? [], async (submission) => {
    const result = await registerOne(registry, submission, options)
    results.push(result)
    const place = `version ${result.version} of subject '${result.subject}', with id ${result.id}`
    const line = result.isNew
      ? `Registered ${submission.path} as ${place}`
      : `${submission.path} is already ${place}`
    if (options.format === 'text') printText(oneLine(line))
    return result.version
  })
  if (options.format === 'json') printJson({ ...results.at(-1), imports: results.slice(0, -1) })
}

async function registerOne(
  registry: SchemaRegistry,
  submission: Submission,
  { normalize }: SubmissionOptions,
): Promise<Registered> {
  const { subject, draft } = submission
  const lookUp = () => registry.lookUp(subject, draft, { normalize })
  try {
    const same = await orAbsent(lookUp(), [404, 422])
    const { id, version } = same ?? (await registry.register(subject, draft, { normalize }))
    // Older registries answer with the id alone.
    return { subject, version: version ?? (await lookUp()).version, id, isNew: same === null }
  } catch (error) {
    if (error instanceof RegistryError) error.message = explain(error, submission)
    throw error
  }
}

function explain(
  { status, errorCode, detail, message }: RegistryError,
  submission: Submission,
): string {
  const heading = `Cannot register ${submission.path} in subject '${submission.subject}':`
  if (errorCode === REFUSALS.invalidSchema)
    return withReasons(heading, [...detail.split('\n'), ...adviceOnImports(submission)])
  return status === 409 && detail ? withReasons(heading, readableReasons([detail])) : message
}

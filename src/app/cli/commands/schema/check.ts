/** `schema check`: says whether schemas could be registered, and changes nothing. */

import type { Command } from 'commander'
import { slices } from '#foundation/base'
import { checkSchema, liveVersions, RegistryError } from '#client/registry'
import type { SchemaRegistry, Verdict } from '#client/registry'
import { examples, failPartly, note, printJson, printText } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { oneLine } from '../../output.ts'
import {
  adviceOnImports,
  readSubmission,
  submitWithImports,
  withReasons,
  withSubmission,
} from './submission.ts'
import type { Submission, SubmissionOptions } from './submission.ts'
import { suggestion, useRegistry } from './use-registry.ts'

const HELP = `
It checks as the subject's level demands, and also the files that a .proto file imports. A new subject takes any valid schema.
It exits with 1 if a schema would be refused, or if the registry gives no verdict. With --detailed-exit-code, a refusal
exits with 3 instead. With --format json, a refusal has "isCompatible":false, and a missing verdict "error".
`

const REFUSED_EXIT_CODE = 3

interface CheckOptions extends SubmissionOptions {
  readonly mustExist?: boolean
  readonly detailedExitCode?: boolean
}

export function register(schema: Command): void {
  const command = schema
    .command('check')
    .description('Say whether schemas could be registered, and why not; change nothing')
    .argument('<subject>', 'usually TOPIC-value or TOPIC-key')
    .argument('<file>', 'Avro, Protobuf or JSON Schema; - for stdin')
    .argument('[more...]', 'further subjects, each followed by its file')
    .option('--must-exist', 'fail for a subject without versions, whose name may be mistyped')
    .option(
      '--detailed-exit-code',
      'exit with 3 for a refusal, and with 1 only if there is no verdict',
    )
  withSubmission(command)
    .addHelpText(
      'after',
      examples(
        'highwater schema check orders-value order.avsc',
        'highwater schema check orders-value order.proto users-value user.proto --context prod',
      ) + HELP,
    )
    .action((subject: string, path: string, more: string[], options: CheckOptions) =>
      useRegistry(options, undefined, (registry) =>
        check(registry, [subject, path, ...more], options),
      ),
    )
}

type Result = Verdict & { readonly subject: string; readonly file: string }

async function check(
  registry: SchemaRegistry,
  words: readonly string[],
  options: CheckOptions,
): Promise<void> {
  // Several files may import the same one.
  const results = new Map<string, Result>()
  for (const [subject = '', path] of slices(words, 2)) {
    if (path === undefined)
      throw new UsageError(`Cannot check '${subject}': each subject needs a file after it`)
    const file = await readSubmission(path, options)
    await questionNewSubject(registry, subject, options)
    await submitWithImports(
      registry,
      subject,
      file,
      options.reference ?? [],
      async (submission) => {
        const key = JSON.stringify([submission.subject, submission.path])
        const verdict = results.get(key) ?? (await verdictOn(registry, submission, options))
        results.set(key, { subject: submission.subject, file: submission.path, ...verdict })
        return verdict.version
      },
    )
  }
  const schemas = Array.from(results.values(), (it) => ({
    ...it,
    isCompatible: it.reasons.length === 0,
  }))
  const isCompatible = schemas.every((it) => it.isCompatible)
  if (options.format === 'json') printJson({ isCompatible, schemas })
  else for (const it of schemas) printText(withReasons(`${it.file} ${summaryOf(it)}`, it.reasons))
  if (isCompatible) return
  if (options.detailedExitCode === true) process.exitCode = REFUSED_EXIT_CODE
  else failPartly()
}

/** Any schema fits a new subject, so a mistyped name would pass every check. */
async function questionNewSubject(
  registry: SchemaRegistry,
  subject: string,
  { mustExist }: CheckOptions,
): Promise<void> {
  if ((await liveVersions(registry, subject)).length > 0) return
  const near = await suggestion(registry, subject)
  const doubt = `${oneLine(`subject '${subject}' has no versions`)}${near}`
  if (mustExist === true) throw new RegistryError(`Cannot check: ${doubt}`)
  if (near !== '') note(doubt)
}

/** A registry reads a schema only with registered imports. So one that waits for them passes only if it can break nothing. */
async function verdictOn(
  registry: SchemaRegistry,
  submission: Submission,
  { normalize }: SubmissionOptions,
): Promise<Verdict> {
  const { subject, draft, pending } = submission
  if (pending.length > 0 && (await liveVersions(registry, subject)).length === 0)
    return { isNewSubject: true, version: null, reasons: [] }
  const verdict = await checkSchema(registry, subject, draft, normalize === true)
  // With a changed import, it becomes a new version.
  if (verdict.reasons.length === 0)
    return pending.length > 0 ? { ...verdict, version: null } : verdict
  const isInvalid = verdict.reasons.some((it) => /^invalid schema/i.test(it))
  const advice = pending.map(
    (name) =>
      `The registry does not have ${name} as it is here. Register that first, and check again.`,
  )
  return {
    ...verdict,
    reasons: [
      ...verdict.reasons,
      ...(isInvalid ? [...advice, ...adviceOnImports(submission)] : []),
    ],
  }
}

function summaryOf({ subject, version, isNewSubject, reasons }: Result): string {
  if (reasons.length > 0) return `does not fit subject '${subject}':`
  if (version !== null) return `is version ${version} of subject '${subject}'`
  return isNewSubject ? `would begin the new subject '${subject}'` : `fits subject '${subject}'`
}

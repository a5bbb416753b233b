/** Applies the dry run and the confirmation prompt of `confirm.ts` to a change of users or ACLs. */
import type { Command } from 'commander'
import type { ClusterClient } from '#client'
import type { Plan } from '#client/security'
import type { CommonOptions } from '../command-kit.ts'
import { confirmed, withConfirmation } from '../confirm.ts'
import type { ConfirmOptions } from '../confirm.ts'
import { previewPermissions } from '../preview.ts'

export type PlanOptions = CommonOptions & ConfirmOptions

/** The options of a command that uses {@link confirmedIfRisky}. */
export function withWarnings(command: Command): Command {
  return withConfirmation(command.option('--dry-run', 'say what would happen, and change nothing'))
}

/** As `confirmed`. */
export function confirmedPlan(
  client: ClusterClient,
  options: PlanOptions,
  question: string,
  makePlan: () => Promise<Plan>,
): Promise<boolean> {
  return confirmed(options, async () => {
    const { lines, warnings } = await makePlan()
    if (options.dryRun)
      await previewPermissions(client, 'change users or ACLs', { cluster: ['ALTER'] })
    const marked = warnings.map((it) => `Warning: ${it}`)
    return { question, lines: [...lines, ...marked], details: { warnings } }
  })
}

/** For a change that destroys nothing: it asks only if the plan has a warning. */
export function confirmedIfRisky(
  client: ClusterClient,
  options: PlanOptions,
  question: string,
  makePlan: () => Promise<Plan>,
): Promise<boolean> {
  return confirmedPlan(client, options, question, async () => {
    const plan = await makePlan()
    return options.dryRun || plan.warnings.length > 0 ? plan : { lines: [], warnings: [] }
  })
}

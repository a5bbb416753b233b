import type { Command } from 'commander'
import { counted } from '#foundation/base'
import { LogError } from '#storage/log'
import type { ClusterClient } from '#client'
import type { Owner } from '#client/admin'
import { deleteLog, findLog, statusesOf } from '#libraries/replicated-log/inspect'
import { readStoreStatus, waitText } from '#libraries/replicated-log/inspect/store'
import { examples, printJson, printText, runCommand, withCommon } from '../command-kit.ts'
import type { CommonOptions } from '../command-kit.ts'
import { confirmed, withConfirmation } from '../confirm.ts'
import type { ConfirmOptions, Destruction } from '../confirm.ts'

export function registerDelete(log: Command): void {
  const command = log
    .command('delete')
    .description('Delete a replicated log with its records, snapshots and named readers')
    .argument('<log>', 'its name')
  withConfirmation(withCommon(command))
    .addHelpText('after', HELP)
    .action((name: string, options: CommonOptions & ConfirmOptions) =>
      runCommand(options, async (client) => {
        const owner = await findLog(client, name)
        const confirm = () => confirmed(options, () => findLoss(client, owner))
        if (!(await deleteLog(client, owner, confirm))) return
        if (options.format === 'json') printJson({ log: name, isDeleted: true })
        else printText(`Deleted log '${name}'`)
      }),
    )
}

const HELP = `
Stop its programs first: one that runs fails, and one that starts creates an empty log. If the command is interrupted, run it again.
${examples('highwater log delete shop --dry-run')}`

async function findLoss(client: ClusterClient, owner: Owner): Promise<Destruction> {
  const [status] = await statusesOf(client, [owner])
  const topics = owner.topics.map(({ topic }) => topic).join(', ')
  const records = status?.readers ? counted(status.end - status.start, 'record') : 'all its records'
  const readers = (status?.readers ?? []).map(
    ({ name, lag }) =>
      `Would delete its reader '${name}', which is ${counted(lag, 'record')} behind`,
  )
  const line = `Would delete log '${owner.name}' for good, with ${records} and its snapshots (topics: ${topics})`
  return { question: 'Delete it?', lines: [line, ...readers, ...(await waitingIn(client, owner))] }
}

async function waitingIn(client: ClusterClient, { name, isWhole }: Owner): Promise<string[]> {
  try {
    const { waits = [] } = (isWhole && (await readStoreStatus(client, name))) || {}
    return waits
      .filter(({ kind, count }) => kind === 'inbox' || count !== 0)
      .map((it) =>
        it.kind === 'inbox'
          ? `Would delete the positions of its inbox '${it.name}'`
          : `Would delete ${waitText(it)}`,
      )
  } catch (error) {
    if (!(error instanceof LogError)) throw error
    return [`If it is a store, it may have messages that wait. ${error.message}`]
  }
}

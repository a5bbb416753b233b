import type { ClusterClient } from '#client'
import { levelText, listFeatures, parseFeatureLevel, updateFeatures } from '#client/admin'
import type { FeatureLevel, updateTypes } from '#client/admin'
import { parsePairs, printJson, printText } from '../../command-kit.ts'
import { checkAndAsk } from '../../confirm.ts'
import type { ConfirmOptions, Destruction } from '../../confirm.ts'

/** What stops working when a feature goes below a level. */
const BROUGHT: ReadonlyArray<readonly [feature: string, level: number, what: string]> = [
  ['group.version', 1, 'consumer groups of the new protocol'],
  ['share.version', 1, 'queues'],
  ['share.version', 2, 'dead letters'],
  ['streams.version', 1, 'streams groups'],
]

/** What `feature upgrade` and `feature downgrade` have in common. */
export async function changeAndPrint(
  client: ClusterClient,
  pairs: readonly string[],
  type: keyof typeof updateTypes,
  options: ConfirmOptions,
): Promise<void> {
  const { dryRun, format } = options
  const levels = parsePairs(pairs).map(parseFeatureLevel)
  const check = (): Promise<void> => updateFeatures(client, levels, type, true)
  const losses =
    type === 'upgrade' ? {} : await checkAndAsk(options, check, () => lossOf(client, levels, type))
  await updateFeatures(client, levels, type, dryRun === true)
  if (format === 'json')
    return printJson({ executed: dryRun !== true, features: levels, ...losses })
  for (const level of levels) {
    const text = `${level.name} ${dryRun ? 'could be' : 'is'} ${levelText(level)}`
    printText(dryRun ? text : `${text} now`)
  }
}

async function lossOf(
  client: ClusterClient,
  levels: readonly FeatureLevel[],
  type: keyof typeof updateTypes,
): Promise<Destruction> {
  const features = await listFeatures(client)
  const lines = levels.flatMap(({ name, level }) => {
    const now = features.find((it) => it.name === name)
    if (now === undefined || now.level <= level) return []
    const off = BROUGHT.filter(([of, since]) => of === name && level < since && since <= now.level)
    const effects = [
      `lower ${name} from ${levelText(now)} to ${levelText({ name, level })}`,
      ...off.map(([, , what]) => `turn off ${what}`),
      ...(type === 'unsafe downgrade' ? ['drop the metadata that the level has no place for'] : []),
    ]
    return `Would ${effects.join(', and ')}`
  })
  return { question: 'Downgrade?', lines }
}

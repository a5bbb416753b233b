/**
 * Adapts the settings of a topic that a library creates to the cluster's topic creation policy
 * (KIP-108). Managed services have such a policy, which bounds some settings and forbids others. A
 * policy violation is reported only as free text, so each setting is validated separately.
 */
import { errorCodes } from '#kafka/protocol'
import { checkError, KafkaError } from '../errors.ts'
import { checkEnoughBrokers, createTopics } from './topics.ts'
import type { CreatedTopic, NewTopic, Sender } from './topics.ts'

type Settings = Readonly<Record<string, string>>

export interface TopicPlan extends NewTopic {
  readonly partitions: number
  readonly configs: Settings
  /** By key, what can happen without that setting. All other settings are preferences. */
  readonly dangers: Settings
  /** By key, the value to try if the first is refused. */
  readonly fallbacks?: Settings
}

/** For these, a higher default is right too. */
const LOWER_BOUNDS = ['max.message.bytes', 'min.insync.replicas']

/** INVALID_CONFIG counts, because that is the answer to a key that a cluster does not offer. */
export function isRefusedSetting({ errorCode }: { readonly errorCode?: number } = {}): boolean {
  return errorCode === errorCodes.POLICY_VIOLATION || errorCode === errorCodes.INVALID_CONFIG
}

/**
 * Returns the plan without the refused settings that are preferences, or whose default is right.
 * Creates nothing, but needs CREATE. Throws a KafkaError that names any other refused setting, and the
 * client's errors.
 */
export async function fitToPolicy(client: Sender, plan: TopicPlan): Promise<TopicPlan> {
  const action = `create topic '${plan.name}'`
  const validate = async (configs: Settings): Promise<CreatedTopic | undefined> => {
    const [result] = await createTopics(client, [{ ...plan, configs }], { validateOnly: true })
    checkEnoughBrokers(result)
    if (!isRefusedSetting(result) && result?.errorCode !== errorCodes.TOPIC_ALREADY_EXISTS)
      checkError(result?.errorCode ?? -1, action, result?.errorMessage)
    return result
  }
  const whole = await validate(plan.configs)
  if (!isRefusedSetting(whole)) return plan

  const wanted = Object.entries(plan.configs)
  let configs: Settings = {}
  let accepted = await validate(configs)
  if (isRefusedSetting(accepted)) {
    // A policy may also demand a setting, such as a retention.
    configs = Object.fromEntries(wanted.filter(([key]) => key in plan.dangers))
    accepted = await validate(configs)
    if (isRefusedSetting(accepted))
      checkError(accepted?.errorCode ?? -1, action, accepted?.errorMessage)
  }
  for (const [key, value] of wanted.filter(([it]) => !(it in configs))) {
    const [danger, fallback] = [plan.dangers[key], plan.fallbacks?.[key]]
    const result = await validate({ ...configs, [key]: value })
    if (!isRefusedSetting(result)) {
      configs = { ...configs, [key]: value }
    } else if (fallback !== undefined) {
      const withFallback = { ...configs, [key]: fallback }
      if (!isRefusedSetting(await validate(withFallback))) configs = withFallback
    } else if (danger !== undefined) {
      const byDefault = accepted?.configs?.find(({ name }) => name === key)?.value ?? null
      if (isRight(key, value, byDefault)) continue
      const instead = byDefault === null ? 'without it' : `with the default of ${byDefault},`
      const detail = `it needs ${key}=${value}, because ${instead} ${danger}. Ask the cluster's administrator to allow that. The cluster says: ${result?.errorMessage ?? 'refused'}`
      throw new KafkaError(result?.errorCode ?? -1, action, detail)
    }
  }
  return { ...plan, configs }
}

function isRight(key: string, wanted: string, found: string | null): boolean {
  return LOWER_BOUNDS.includes(key) ? Number(found) >= Number(wanted) : found === wanted
}

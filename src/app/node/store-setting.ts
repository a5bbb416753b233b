/** Stores a node's internal state in the cluster's metadata, as a dynamic broker setting. */
import { configResourceTypes } from '#kafka/metadata'
import type { SettingFailure } from '#kafka/metadata'
import { errorCodes, errorName } from '#kafka/protocol'
import { controllerRequests } from '#broker/controller'
import type { ClusterController } from '#broker/controller'
import { QuorumError } from '#broker/quorum'

const SET = 0
const REFUSALS: readonly number[] = [
  errorCodes.CLUSTER_AUTHORIZATION_FAILED,
  errorCodes.INVALID_CONFIG,
  errorCodes.INVALID_REQUEST,
  errorCodes.POLICY_VIOLATION,
]

/**
 * Resolves with null when the controller has stored the value.
 *
 * @param resourceName a broker's id, or empty for all brokers
 */
export async function storeSetting(
  controller: ClusterController,
  resourceName: string,
  name: string,
  value: string,
): Promise<SettingFailure | null> {
  const configs = [{ name, configOperation: SET, value }]
  try {
    const { responses } = await controller.submit(
      // Without an Envelope, the node's own principal counts.
      { ...controllerRequests.incrementalAlterConfigs, asker: 'broker' },
      {
        resources: [{ resourceType: configResourceTypes.BROKER, resourceName, configs }],
        validateOnly: false,
      },
    )
    const errorCode = responses.find((it) => it.errorCode !== 0)?.errorCode
    if (errorCode === undefined) return null
    const reason = `the controller answered ${errorName(errorCode)}`
    return { reason, isRetriable: !REFUSALS.includes(errorCode) }
  } catch (error) {
    if (!(error instanceof QuorumError)) throw error
    return { reason: error.message, isRetriable: true }
  }
}

/**
 * ControllerRegistration and UnregisterController (ClusterControlManager in Apache Kafka; KIP-919,
 * KIP-1312): a controller reports its listeners and supported features, and an operator removes
 * that report when the controller is gone.
 */
import { metadataRecord, UNREGISTER_CONTROLLER_SINCE } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import { ControllerRegistrationApi, errorCodes } from '#kafka/protocol'
import type {
  ControllerRegistrationRequest,
  ControllerRegistrationResponse,
  UnregisterControllerRequest,
  UnregisterControllerResponse,
} from '#kafka/protocol'
import { errorFields, noError } from '../decision.ts'
import type { ApiError, ControllerContext, Decision, RequestOf, ResponseOf } from '../decision.ts'
import { levelRefusal } from './update-features.ts'

type Response = ResponseOf<typeof ControllerRegistrationResponse>

/** The first metadata.version with RegisterControllerRecord. */
const REGISTRATION_SINCE = 15

export function registerController(
  { features }: MetadataImage,
  request: RequestOf<typeof ControllerRegistrationRequest>,
): Decision<Response> {
  if (features.metadataVersion < REGISTRATION_SINCE) {
    const message = 'The metadata.version is too old for registrations of controllers'
    const code = errorCodes.UNSUPPORTED_VERSION
    return { records: [], response: ControllerRegistrationApi.refuse(request, code, message) }
  }
  const record = metadataRecord('registerController', {
    controllerId: request.controllerId,
    incarnationId: request.incarnationId,
    zkMigrationReady: request.zkMigrationReady,
    endPoints: request.listeners,
    features: request.features,
  })
  return { records: [record], response: errorFields(noError) }
}

/** A controller that still runs is unregistered all the same, and then registers anew. */
export function unregisterController(
  image: MetadataImage,
  { controllerId }: RequestOf<typeof UnregisterControllerRequest>,
  { nodeId }: Pick<ControllerContext, 'nodeId'>,
): Decision<ResponseOf<typeof UnregisterControllerResponse>> {
  const refusal = unregisterRefusal(image, controllerId, nodeId)
  if (refusal !== null) return { records: [], response: errorFields(refusal) }
  const record = metadataRecord('unregisterController', { controllerId })
  return { records: [record], response: errorFields(noError) }
}

function unregisterRefusal(image: MetadataImage, id: number, activeId: number): ApiError | null {
  if (id === activeId) {
    return { code: errorCodes.INVALID_REQUEST, message: `Controller ${id} is the active one` }
  }
  const tooOld = levelRefusal(image, UNREGISTER_CONTROLLER_SINCE, 'Unregistering a controller')
  if (tooOld !== null || image.cluster.controllers.has(id)) return tooOld
  const code = errorCodes.CONTROLLER_ID_NOT_REGISTERED
  return { code, message: `Controller ${id} is not registered` }
}

import manifest from '../../../package.json' with { type: 'json' }
import { HIGHWATER_SOFTWARE_NAME } from '#kafka/protocol/extensions'

/** How our connections introduce themselves in an ApiVersions request (KIP-511). */
export const CLIENT_SOFTWARE = {
  clientSoftwareName: HIGHWATER_SOFTWARE_NAME,
  clientSoftwareVersion: manifest.version,
}

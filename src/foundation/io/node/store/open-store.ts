/** Opens the object store that a URL names: an S3 bucket or a folder. */
import { fileURLToPath } from 'node:url'
import { withoutSecrets } from '#foundation/base'
import { folderStore } from '../../folder-store.ts'
import { ObjectStoreError } from '../../object-store.ts'
import type { ObjectStore, StoreSettings } from '../../object-store.ts'
import { nodeDisk } from '../disk/disk.ts'
import { nodeEntropy } from '../entropy.ts'
import { withProbe } from './probe.ts'
import { s3AddressOf } from './s3-address.ts'
import { credentialSourceOf } from './s3-credentials.ts'

export async function openObjectStore(
  settings: StoreSettings,
  onWarning: (message: string) => void = () => {},
): Promise<ObjectStore> {
  return withProbe(await storeAt(settings), nodeEntropy, onWarning)
}

async function storeAt({ url, s3 = {} }: StoreSettings): Promise<ObjectStore> {
  try {
    if (/^file:/i.test(url)) return folderStore(nodeDisk, nodeEntropy, pathOf(url))
    if (/^s3:\/\//i.test(url)) {
      const address = s3AddressOf(url, s3, process.env)
      const credentials = credentialSourceOf(s3, process.env)
      const { S3Store } = await import('./s3-store.ts')
      return new S3Store(address, credentials)
    }
    throw new ObjectStoreError('INVALID', 'allowed are s3://bucket/prefix and file:///path')
  } catch (error) {
    if (!(error instanceof ObjectStoreError)) throw error
    const message = `Cannot open the store ${withoutSecrets(url)}: ${error.message}`
    throw new ObjectStoreError(error.code, message)
  }
}

function pathOf(url: string): string {
  const allowed = 'allowed is file:// and an absolute path, such as file:///mnt/backup'
  // `file:backup` would mean /backup, and `?` or `#` would cut the path short.
  if (!/^file:\/\/[^?#]+$/i.test(url)) throw new ObjectStoreError('INVALID', allowed)
  try {
    const path = fileURLToPath(url)
    return process.platform === 'win32' ? path.replaceAll('\\', '/') : path
  } catch {
    throw new ObjectStoreError('INVALID', allowed)
  }
}

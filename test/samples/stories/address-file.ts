/** The file by which commands and guests find a shared node, and compare its settings with theirs. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { present } from '#foundation/base'
import { describeOwner, readAddressFile } from '../../../src/app/node/address-file/format.ts'
import type { Setup } from '../../../src/app/node/embedded/link.ts'
import { differences } from '../../../src/app/node/embedded/shared/differences.ts'
import { temporaryFolder } from '../../harness/processes.ts'
import { load } from '../release.ts'
import type { Story } from '../release.ts'

const FILE = 'highwater.address'
const SETTINGS = {
  listeners: 'PLAINTEXT://127.0.0.1:0',
  'http.listener': '127.0.0.1:0',
  'ssl.key.password': 'only-for-this-sample',
  'num.partitions': '2',
}

export const addressFile: Story = {
  since: 5,
  async write(scene) {
    const { startNode } = await load(scene, 'node/embedded')
    const data = temporaryFolder('shared')
    const node = await startNode({ data, shared: true, settings: SETTINGS })
    // The node's thread knows the machine's real name.
    const text = readFileSync(join(data, FILE), 'utf8').replace(
      /("hostname": ?")[^"]*/,
      '$1sample-host',
    )
    writeFileSync(join(scene.folder, FILE), text)
    await node.close()
  },
  /** No public call believes the file of a node that has ended, so this always asks the sources. */
  async ask({ folder }) {
    const file = present(readAddressFile(folder), 'The address file is read')
    const settings = Object.entries({ ...SETTINGS, 'num.partitions': '3' }).map((it) =>
      it.join('='),
    )
    const names = await differences({ settings } as Partial<Setup> as Setup, file)
    const { at, ports, clusterId, nodeId } = file
    const differing = names.filter((name) => name in SETTINGS)
    return {
      owner: describeOwner(file),
      addresses: at?.addresses,
      httpUrl: at?.httpUrl,
      ports,
      clusterId,
      nodeId,
      differing,
    }
  },
}

import { join } from 'node:path'
import { manualPage } from '#foundation/base'
import type { SecurePlan } from './plan.ts'

/** What `secure --init` prints and saves as README.txt. It contains no secret. */
export function instructions({ directory, nodes, days }: SecurePlan, clusterId: string): string {
  const path = (...parts: string[]): string => quoteForShell(join(directory, ...parts))
  const starts = nodes.map(({ name, host }) => {
    const config = path(name, 'server.properties')
    return `  # ${name} on ${host}
  highwater format -t ${clusterId} -c ${config} --add-scram-file ${path(name, 'admin.scram')}
  highwater start -c ${config} &`
  })
  return `The files for a secured cluster are in ${directory}. Only you can read them.

  ca.pem, ca.key     the certificate that everybody trusts, and the key that signs new ones
  node-N/            a node's server.properties, key and certificate
  admin.properties   the super user's password login, for highwater and Java
  admin.kcat.conf    the same for kcat and librdkafka
  clients/           logins with a client certificate; clients/admin is a super user too

For a cluster that has data already, follow ${manualPage('docs/operations/security/running-cluster.md')}

Format each node once, then start it. For another machine, first copy node-N/ to the same path there.

${starts.join('\n')}

Connect:

  highwater cluster info --command-config ${path('admin.properties')}
  kcat -F ${path('admin.kcat.conf')} -L

For production:

  - Replace node.pem and ca.pem with certificates from your own CA, or keep ca.key offline.
    Whoever has ca.key can become a super user.
  - Renew the node and client certificates within ${days} days. Nodes need no restart for that.
    highwater secure --issue ${path()} --node 1 --client admin
  - Set log.dirs to your data disk before you format. Delete admin.scram afterwards.
  - Give each application its own login and permissions: highwater user, highwater acl.
`
}

export function quoteForShell(text: string): string {
  return /^[\w@:,=./-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`
}

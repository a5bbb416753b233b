/**
 * Builds the response to `GET /api/backup`: the archiver's status, without the topics that the
 * caller may not describe.
 */
import type { BackupReport, ReportedPoint } from '#kafka/http-reports'
import { archiverCandidates, electedArchiver } from '#kafka/metadata'
import { seesTopic } from './access.ts'
import type { HttpCaller } from './access.ts'
import type { ServedNode } from './route.ts'

/** A partition in a sentence, as `topic/id/3` or `topic-3`. */
const PARTITION = /([\w.-]+)(?:\/[\w-]{22}\/|-)\d+(?![\w.-]*\w)/g

/** It names only the topics that the visitor may describe. */
export async function backupReport(
  node: ServedNode,
  visitor: HttpCaller | null,
  withEnds: boolean,
): Promise<BackupReport> {
  const report = await node.archiverReport(withEnds)
  if (report === null) {
    const { cluster } = node.image()
    if (archiverCandidates(cluster).length === 0) return { role: 'off' }
    const elected = electedArchiver(cluster)
    // An elected broker that starts or stops does not archive.
    return { role: 'standby', archiverId: elected === node.nodeId ? null : elected }
  }
  const isSeen = ({ topic }: { readonly topic: string }): boolean => seesTopic(visitor, topic)
  const shown = ({ topics, ...point }: ReportedPoint): ReportedPoint =>
    withEnds && topics ? { ...point, topics: topics.filter(isSeen) } : point
  return {
    ...report,
    point: report.point && shown(report.point),
    gaps: report.gaps.filter(isSeen),
    troubles: report.troubles.map((text) =>
      text.replaceAll(PARTITION, (name, topic: string) => (isSeen({ topic }) ? name : '[hidden]')),
    ),
  }
}

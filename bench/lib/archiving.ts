/** Nodes that archive, and what their archiver says of itself. */
import { pathToFileURL } from 'node:url'
import type { ArchiverReport, BackupReport, ReportedPoint } from '#kafka/http-reports'
import { eventually } from '../../test/harness/eventually.ts'
import { Metrics } from '../../test/harness/metrics.ts'
import { freePorts } from '../../test/harness/processes.ts'
import type { Settings } from './servers.ts'

const PATIENCE_MS = 120_000

export function toFolder(folder: string): Settings {
  return { 'backup.url': pathToFileURL(folder).href }
}

/** Asks the archiver of one cluster over HTTP. */
export class ArchiverWatch {
  readonly #ports: readonly number[]

  private constructor(ports: readonly number[]) {
    this.#ports = ports
  }

  static async create(nodes: number): Promise<ArchiverWatch> {
    return new ArchiverWatch(await freePorts(nodes))
  }

  /** Give these to each node. Ids count from 1. */
  readonly settingsOf = (nodeId: number): Settings => ({
    'http.listener': `127.0.0.1:${this.#ports[nodeId - 1]}`,
  })

  /** Waits until a node archives. */
  report(): Promise<ArchiverReport> {
    const find = async (): Promise<ArchiverReport | undefined> => {
      for (const port of this.#ports) {
        const answer = await fetch(`http://127.0.0.1:${port}/api/backup?ends=true`)
        const report = (await answer.json()) as BackupReport
        if (report.role === 'archiver') return report
      }
      return undefined
    }
    return eventually('an archiver', find, PATIENCE_MS)
  }

  /** Waits for a point that holds exactly so many records of the topic, and no gap. */
  pointWith(topic: string, records: number): Promise<ReportedPoint> {
    const find = async (): Promise<ReportedPoint> => {
      const { point, troubles, gaps } = await this.report()
      const ends = point?.topics?.find((it) => it.topic === topic)?.ends
      const found = ends?.reduce((sum, end) => sum + end, 0)
      if (point !== null && found === records && gaps.length === 0) return point
      throw new Error(`found ${found} records and ${gaps.length} gaps. ${troubles.join(' ')}`)
    }
    return eventually(`a point with ${records} records of ${topic}`, find, PATIENCE_MS)
  }

  async total(of: 'uploaded_bytes' | 'requests'): Promise<number> {
    const { archiverId } = await this.report()
    const metrics = await Metrics.of(this.#ports[archiverId - 1] as number)
    return metrics.value(`highwater_backup_${of}_total`) ?? NaN
  }
}

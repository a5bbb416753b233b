/** A real Prometheus on loopback, with the shipped rules and with seconds for their minutes. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { installFromDebian, required } from '../../harness/install.ts'
import { Child, freePorts, projectRoot, temporaryFolder } from '../../harness/processes.ts'

export const SHIPPED = join(projectRoot, 'deploy', 'monitoring')

export interface Series {
  readonly labels: Readonly<Record<string, string>>
  readonly value: number
}

export interface Rule {
  readonly name: string
  readonly query: string
  readonly health: string
  readonly annotations: Readonly<Record<string, string>>
  readonly alerts: ReadonlyArray<{ state: string; annotations: Record<string, string> }>
}

export class Prometheus {
  readonly #child: Child
  readonly #port: number

  private constructor(child: Child, port: number) {
    this.#child = child
    this.#port = port
  }

  /**
   * Installs it, with `promtool`, if it is missing.
   *
   * @param ca signs the certificates of the targets that have `https:`
   */
  static async start(targets: readonly URL[], ca: string): Promise<Prometheus> {
    await required(installFromDebian('promtool', ['prometheus']))
    const folder = temporaryFolder('prometheus')
    const rules = readFileSync(join(SHIPPED, 'alerts.yaml'), 'utf8')
      .replaceAll(/for: \d+m/g, 'for: 1s')
      .replaceAll(/\[\d+m\]/g, '[5s]')
      .replaceAll(/offset \d+m/g, 'offset 7s')
      .replaceAll(/(backup_age_seconds.*) > \d+/g, '$1 > 5')
    const job = {
      job_name: 'highwater',
      tls_config: { ca_file: 'ca.pem' },
      static_configs: targets.map(({ host, protocol }) => ({
        targets: [host],
        labels: { __scheme__: protocol.slice(0, -1) },
      })),
    }
    const config = {
      global: { scrape_interval: '1s', evaluation_interval: '500ms' },
      rule_files: ['alerts.yaml'],
      scrape_configs: [job],
    }
    writeFileSync(join(folder, 'alerts.yaml'), rules)
    writeFileSync(join(folder, 'ca.pem'), ca)
    writeFileSync(join(folder, 'prometheus.yaml'), JSON.stringify(config))
    const [port = 0] = await freePorts(1)
    const child = new Child('prometheus', [
      `--config.file=${join(folder, 'prometheus.yaml')}`,
      `--storage.tsdb.path=${join(folder, 'data')}`,
      `--web.listen-address=127.0.0.1:${port}`,
    ])
    await child.waitForOutput(/ready to receive web requests/, 180_000)
    return new Prometheus(child, port)
  }

  async query(query: string): Promise<Series[]> {
    type Answer = { result: Array<{ metric: Series['labels']; value: [number, string] }> }
    const { result } = await this.#get<Answer>(`query?${new URLSearchParams({ query }).toString()}`)
    return result.map(({ metric, value }) => ({ labels: metric, value: Number(value[1]) }))
  }

  async rules(): Promise<Rule[]> {
    const { groups } = await this.#get<{ groups: Array<{ rules: Rule[] }> }>('rules')
    return groups.flatMap(({ rules }) => rules)
  }

  async stop(): Promise<void> {
    await this.#child.stop()
  }

  async #get<Data>(path: string): Promise<Data> {
    const answer = await fetch(`http://127.0.0.1:${this.#port}/api/v1/${path}`)
    if (!answer.ok) throw new Error(`${decodeURIComponent(path)}: ${await answer.text()}`)
    return ((await answer.json()) as { data: Data }).data
  }
}

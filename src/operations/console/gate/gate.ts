/**
 * The part of the console that runs on the broker's thread. It serves the page's files, and hands
 * all other work to the worker thread.
 */
import type { PlainResponse, Telemetry } from '#foundation/io'
import { HandlerThread } from '#foundation/io/node/host'
import { asBroker, seesSubject, whyNoChanges, whyNoMessages } from '#broker/http'
import type { ServedNode, HttpCaller, WebConsole } from '#broker/http'
import type { Address } from '#client'
import type { Done } from '../contract/index.ts'
import type { WorkerSetup } from '../core/cluster.ts'
import type { GateQuestion } from '../core/gate-questions.ts'
import type { BrokerLink } from '../core/user-link.ts'
import { PageFiles } from './page-files.ts'
import { WHY_NO_FILES, WORKER_ENTRY } from './places.ts'

/** What the console needs from the node that serves it. */
export interface ConsoleHost {
  readonly node: ServedNode
  readonly telemetry: Telemetry
  readonly http: Address
  /** An outside schema registry. It comes before the node's own. */
  readonly registryUrl: string | null
  readonly registryLogin?: WorkerSetup['registryLogin']
  readonly startAgain: string | null
  /** Only on a node with a schema registry: sends it a GET, with the visitor's permissions. */
  readRegistry?(visitor: HttpCaller | null, target: string): Promise<PlainResponse>
  /** The node's plaintext listeners. */
  kafka(): readonly Address[]
  /** Only on a secured node, where the console acts for its user. */
  link?(): Promise<BrokerLink>
}

export function openGate(host: ConsoleHost): WebConsole {
  const page = new PageFiles()
  const worker = new HandlerThread(WORKER_ENTRY)
  return {
    whyNoFiles: WHY_NO_FILES,
    warmUp: () => void worker.start(),
    pageFile: (name, request) => page.serve(name, request),
    async ask(job, request, visitor) {
      const extra = async () => ({ job, setup: await setupOf(host, visitor) })
      const answerWorker = (question: unknown) => answer(host, visitor, question as GateQuestion)
      // Schemas are only for those who may see messages.
      const mayAsk = job.kind === 'messages'
      const response = await worker.fetch(request, extra, mayAsk ? answerWorker : undefined)
      if (job.kind !== 'change') return response
      if (!response.ok && response.status !== 400) return response
      // A refusal has `done` too, if a part of the change was made.
      const result = (await response.json()) as Partial<Done>
      const principal = visitor?.session.principal
      if (result.done !== undefined)
        host.telemetry.log('info', 'console.change', result.done, principal ? { principal } : {})
      return Response.json(result, { status: response.status })
    },
    close: () => worker.close(),
  }
}

async function answer(
  host: ConsoleHost,
  visitor: HttpCaller | null,
  question: GateQuestion,
): Promise<unknown> {
  if (question.kind === 'visible') return question.subjects.filter((it) => seesSubject(visitor, it))
  return host.readRegistry?.(visitor, question.target)
}

async function setupOf(host: ConsoleHost, visitor: HttpCaller | null): Promise<WorkerSetup> {
  const { registryUrl, registryLogin } = host
  const { nodeId, rules } = asBroker(host.node)
  const kafka = host.kafka()
  const session = {
    nodeId,
    ...(visitor && { principal: visitor.session.principal }),
    noChanges: whyNoChanges(rules, visitor),
    noMessages: whyNoMessages(rules, visitor),
    startAgain: host.startAgain,
    hasRegistry: registryUrl !== null || host.readRegistry !== undefined,
  }
  const common = { session, registryUrl, registryLogin, kafka }
  if (host.link === undefined) return { ...common, http: host.http, user: null }
  if (visitor === null) throw new Error('Cannot show the cluster: the user is not known')
  const { principal, clientHost } = visitor.session
  const link = await host.link()
  return { ...common, http: link.address, user: { principal, clientHost, link } }
}

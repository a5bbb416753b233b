/** Turns the model's requests into Confluent's API, and tells the checkers of every answer. */
import type { ClusterScene } from '../cluster/scene.ts'
import { History } from './history.ts'
import type { Call } from './history.ts'
import { Ids } from './ids.ts'
import { listText } from './model.ts'
import type { Request, Shape } from './model.ts'
import { Ports } from './ports.ts'
import type { RegistryProfile } from './profile.ts'

interface VersionView {
  readonly id: number
  readonly version: number
  readonly schema: string
  readonly deleted?: boolean
}

export class RegistryClient {
  readonly history = new History()
  readonly ids = new Ids(this.history)
  /** Called when a node has acknowledged a registration. */
  onRegistered: (nodeId: number) => void = () => {}
  readonly #scene: ClusterScene<RegistryProfile>
  readonly #ports: Ports

  constructor(scene: ClusterScene<RegistryProfile>) {
    this.#scene = scene
    this.#ports = new Ports(scene.world, scene.cluster)
  }

  reaches(nodeId: number): boolean {
    return this.#ports.isOpen(nodeId)
  }

  /** Resolves with the answer in the model's words, or with null if there is none. */
  async ask(nodeId: number, subject: string, request: Request): Promise<string | null> {
    if (!this.reaches(nodeId)) return null
    const world = this.#scene.world
    const call = this.history.begin(subject, request, nodeId, world.nowMs)
    const response = await this.#ports.send(nodeId, ...routeOf(subject, request))
    const answer = response && (response.errorCode || this.#read(call, response.body)).toString()
    this.history.end(call, answer, world.nowMs)
    world.note(
      `users/registry: ${subject} ${JSON.stringify(request)} on node ${nodeId} since ${call.startMs.toFixed(1)}: ${answer}`,
    )
    if (response === null) this.#scene.count('unanswered requests')
    else if (answer === '40901') this.#scene.count('incompatible schemas')
    else if (response.errorCode === 0 && request.kind === 'delete') {
      this.#scene.count(request.isPermanent ? 'permanent deletions' : 'soft deletions')
    } else if (response.errorCode === 0 && request.kind === 'register') {
      this.#scene.count('registrations')
      this.onRegistered(nodeId)
    }
    return answer
  }

  /** As a consumer does. Resolves with false if there is no answer. */
  async resolve(nodeId: number, id: number): Promise<boolean> {
    const check = this.ids.expect(id, nodeId)
    const response = await this.#ports.send(nodeId, `GET /schemas/ids/${id}`)
    if (response === null) return false
    check(response.errorCode === 0 ? shapeOf(response.body as VersionView) : null)
    this.#scene.count('reads by id')
    return true
  }

  #read(call: Call, body: unknown): string {
    const { request } = call
    switch (request.kind) {
      case 'register':
      case 'lookUp': {
        const { id, version } = body as VersionView
        this.ids.saw(id, request.shape, call)
        return `v${version}`
      }
      case 'list':
        return listText(
          (body as VersionView[]).map((view) => {
            this.ids.saw(view.id, shapeOf(view), call)
            return { version: view.version, shape: shapeOf(view), isDeleted: view.deleted === true }
          }),
        )
      case 'getLevel':
        return (body as { compatibilityLevel: string }).compatibilityLevel
      case 'setLevel':
        return (body as { compatibility: string }).compatibility
      case 'delete':
        return `v${[body as number | number[]].flat().join()}`
    }
  }
}

function routeOf(subject: string, request: Request): [route: string, body?: object] {
  switch (request.kind) {
    case 'register':
      return [`POST /subjects/${subject}/versions`, { schema: schemaOf(request.shape) }]
    case 'lookUp':
      return [`POST /subjects/${subject}`, { schema: schemaOf(request.shape) }]
    case 'list':
      return [`GET /schemas?subjectPrefix=${subject}&deleted=true`]
    case 'getLevel':
      return [`GET /config/${subject}`]
    case 'setLevel':
      return [`PUT /config/${subject}`, { compatibility: request.level }]
    case 'delete': {
      const version = request.version === undefined ? '' : `/versions/${request.version}`
      return [`DELETE /subjects/${subject}${version}?permanent=${request.isPermanent}`]
    }
  }
}

function schemaOf(shape: Shape): string {
  const fields = shape.split(' ').map((field) => ({
    name: field.replace('?', ''),
    type: 'int',
    ...(field.endsWith('?') && { default: 0 }),
  }))
  return JSON.stringify({ type: 'record', name: 'R', fields })
}

function shapeOf({ schema }: VersionView): Shape {
  const { fields } = JSON.parse(schema) as { fields: Array<{ name: string }> }
  return fields.map((field) => `${field.name}${'default' in field ? '?' : ''}`).join(' ')
}

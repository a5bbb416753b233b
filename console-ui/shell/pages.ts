/** Every page of the console, and the sections into which the header groups them. */
import type { ComponentType } from 'preact'
import { Acls } from '../access/acls.tsx'
import { Quotas } from '../access/quotas.tsx'
import { Transactions } from '../access/transactions.tsx'
import { Users } from '../access/users.tsx'
import { Messages } from '../messages/messages.tsx'
import { Produce } from '../messages/produce.tsx'
import { Events } from '../panels/events.tsx'
import { ExposurePanel } from '../panels/exposure.tsx'
import { GroupPanel } from '../panels/group.tsx'
import { Groups } from '../panels/groups.tsx'
import { NodePanel } from '../panels/node.tsx'
import { ManageTopic } from '../panels/manage-topic.tsx'
import { Nodes } from '../panels/nodes.tsx'
import { Overview } from '../panels/overview.tsx'
import { PlugPanel } from '../panels/plug.tsx'
import { Replicas } from '../panels/replicas.tsx'
import { SegmentsPanel } from '../panels/segments.tsx'
import { SettingsPanel } from '../panels/settings.tsx'
import { Topics } from '../panels/topics.tsx'
import { withTopic } from '../parts/topic-frame.tsx'
import { WalkPanel } from '../walk/walk.tsx'
import { onDemand } from './on-demand.tsx'

export interface Page {
  readonly name: string
  readonly title: string
  readonly Panel: ComponentType
  /** `g` followed by this key opens the page. */
  readonly key?: string
  /** The page that Escape leads to. */
  readonly parent?: string
}

function schemaPanel(name: 'Subjects' | 'SubjectPanel' | 'SchemaWithId'): ComponentType {
  return onDemand('Schemas', async () => (await import('../schemas/index.ts'))[name])
}

function queuePanel(name: 'Queues' | 'QueuePanel' | 'OldLettersAddress'): ComponentType {
  return onDemand('Queues', async () => (await import('../queues/index.ts'))[name])
}

function logPanel(name: 'Logs' | 'LogPanel'): ComponentType {
  return onDemand('Logs', async () => (await import('../queues/index.ts'))[name])
}

export const PAGES: readonly Page[] = [
  { name: 'overview', title: 'Overview', key: 'o', Panel: Overview },
  { name: 'walk', title: 'Walk of a record', key: 'w', Panel: WalkPanel },
  { name: 'exposure', title: 'Exposure', key: 'x', Panel: ExposurePanel },
  { name: 'plug', title: 'Pull the plug', key: 'p', Panel: PlugPanel },
  { name: 'topics', title: 'Topics', key: 't', Panel: Topics },
  { name: 'messages', title: 'Messages', key: 'm', parent: 'topics', Panel: withTopic(Messages) },
  { name: 'schemas', title: 'Schemas', key: 'h', Panel: schemaPanel('Subjects') },
  { name: 'groups', title: 'Groups', key: 'c', Panel: Groups },
  { name: 'queues', title: 'Queues', key: 'q', Panel: queuePanel('Queues') },
  { name: 'logs', title: 'Logs and stores', key: 'l', Panel: logPanel('Logs') },
  { name: 'transactions', title: 'Transactions', key: 'r', Panel: Transactions },
  { name: 'nodes', title: 'Nodes', key: 'n', Panel: Nodes },
  { name: 'users', title: 'Users', key: 'a', Panel: Users },
  { name: 'settings', title: 'Settings', key: 's', Panel: SettingsPanel },
  { name: 'events', title: 'Events', key: 'e', Panel: Events },
  { name: 'acls', title: 'ACLs', parent: 'users', Panel: Acls },
  { name: 'quotas', title: 'Quotas', parent: 'users', Panel: Quotas },
  { name: 'node', title: 'Node', parent: 'nodes', Panel: NodePanel },
  { name: 'replicas', title: 'Replicas', parent: 'topics', Panel: withTopic(Replicas) },
  { name: 'produce', title: 'Produce', parent: 'topics', Panel: withTopic(Produce) },
  { name: 'segments', title: 'Segments', parent: 'topics', Panel: withTopic(SegmentsPanel) },
  { name: 'manage', title: 'Manage', parent: 'topics', Panel: withTopic(ManageTopic) },
  { name: 'subject', title: 'Subject', parent: 'schemas', Panel: schemaPanel('SubjectPanel') },
  { name: 'schema', title: 'Schema', parent: 'schemas', Panel: schemaPanel('SchemaWithId') },
  { name: 'group', title: 'Group', parent: 'groups', Panel: GroupPanel },
  { name: 'queue', title: 'Queue', parent: 'queues', Panel: queuePanel('QueuePanel') },
  { name: 'log', title: 'Log', parent: 'logs', Panel: logPanel('LogPanel') },
  { name: 'letters', title: 'Queue', parent: 'queues', Panel: queuePanel('OldLettersAddress') },
]

export interface Section {
  readonly title: string
  /** The names of its pages. The header links to the first. Other pages belong to their parent's section. */
  readonly pages: readonly [string, ...string[]]
}

export const SECTIONS: readonly Section[] = [
  { title: 'Overview', pages: ['overview'] },
  { title: 'Topics', pages: ['topics', 'messages', 'logs', 'schemas', 'transactions'] },
  { title: 'Groups', pages: ['groups'] },
  { title: 'Queues', pages: ['queues'] },
  { title: 'Durability', pages: ['walk', 'exposure', 'plug'] },
  { title: 'Cluster', pages: ['nodes', 'settings', 'events', 'users', 'acls', 'quotas'] },
]

export function pageNamed(name: string): Page | undefined {
  return PAGES.find((it) => it.name === name)
}

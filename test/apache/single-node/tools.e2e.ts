/** Apache Kafka's tools against one node. */
import { beforeAll, describe, test } from 'vitest'

import { newBroker } from '../brokers.ts'
import { Tools } from '../tools/tools.ts'
import { adminTests } from './admin.ts'
import { groupTests } from './groups.ts'
import { recordTests } from './records.ts'

const broker = await newBroker()
const tools = new Tools(broker.bootstrap)

beforeAll(() => broker.start())

describe('admin', () => adminTests(tools))
describe('records', () => recordTests(tools))
describe('groups', () => groupTests(tools))

test('the broker stops cleanly after the tools', () => broker.stop())

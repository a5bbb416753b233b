/** The pages of the schema registry. They are a file of their own, which loads when the first opens. */
export { SchemaWithId } from './schema-with-id.tsx'
export { SubjectPanel } from './subject.tsx'
export { Subjects } from './subjects.tsx'

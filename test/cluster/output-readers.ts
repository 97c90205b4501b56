// Finds the code that reads a job's outputs, so that right-files.test.ts cannot miss a new reader.
import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'

/** The ways to get a job's files that right-files.test.ts compares with a plain directory. */
export type Reader = 'input' | 'after' | 'retry' | 'resume' | 'pipeline' | 'model' | 'dataset'

/** For each file, the reader that tests it, or why it needs no union of the tasks' files. */
export const readersByFile: Record<string, Reader | { exempt: string }> = {
  'api/deletion/outputs/readers.ts': { exempt: 'only decides whether a deletion affects an input' },
  'api/largest-data.ts': { exempt: 'lists sizes by task' },
  'api/views.ts': { exempt: 'shows totals by task' },
  'api/warnings/disk-holders.ts': { exempt: 'only adds up sizes' },
  'api/workloads/artifacts.ts': { exempt: 'downloads and the Files tab are per task' },
  'api/workloads/inputs.ts': 'after',
  'api/workloads/locks.ts': { exempt: 'reads the lock of a package build, or of one task' },
  'api/workloads/resume/checks.ts': 'resume',
  'kinds/dataset/service.ts': 'dataset',
  'kinds/flow/pinned-jobs.ts': { exempt: 'only replaces a name with its ID' },
  'kinds/flow/pipeline.ts': 'pipeline',
  'kinds/model/register.ts': 'model',
  'kinds/notebook/event-files.ts': { exempt: 'TensorBoard shows each task as a run' },
  'kinds/notebook/workspace-start.ts': { exempt: 'reads a session, which has one task' },
  'node/inputs/files.ts': 'retry',
  'node/inputs/gang-outputs.ts': 'retry',
  'node/inputs/inputs.ts': 'input',
  'node/inputs/restore.ts': 'retry',
  'node/launch/check-access.ts': { exempt: 'only checks access before a suspended task resumes' },
  'node/launch/earlier-changes.ts': { exempt: 'reads a session, which has one task' },
  'node/outputs/outputs.ts': { exempt: "saves a task's own files" },
  'node/outputs/repeated-directory.ts': { exempt: 'only gives a hint' },
  'node/outputs/unsaved/access.ts': { exempt: 'unsaved files are per task' },
  'node/outputs/unsaved/reader.ts': { exempt: 'unsaved files are per task' },
  'node/outputs/unsaved/reconcile.ts': { exempt: 'unsaved files are per task' },
  'node/outputs/unsaved/save.ts': { exempt: 'unsaved files are per task' },
  'node/prefetch/items.ts': 'input',
  'state/scheduling/prefetch.ts': { exempt: 'only estimates sizes' },
  'state/workloads/retry-checks.ts': 'retry',
  'state/deletion/output-deletion.ts': { exempt: 'deletes from the tree of each task' },
  'state/tasks/outputs.ts': 'model',
  'state/workloads/resume.ts': 'resume',
  'store/trees/inputs.ts': 'input',
  'store/trees/view.ts': 'input',
}

const readsOutputs =
  /\b(locateInput|findOutput|readableInput|ofOutputs|inheritanceOf\w*|pairTasks|withFiles)\(/

/** Returns the sorted paths of the agent's files that find a task's saved tree, or a path in a job's outputs. */
export function filesThatReadOutputs(): string[] {
  const cwd = path.join(import.meta.dirname, '../../agent')
  const files = globSync('**/*.ts', { cwd, exclude: ['**/*.test.ts', '**/testing/**'] })
  const code = (file: string) => readFileSync(path.join(cwd, file), 'utf8').replaceAll('#withFiles(', '')
  return files.filter((file) => readsOutputs.test(code(file))).sort()
}

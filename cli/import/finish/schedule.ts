/** Suggests a schedule after the import. An imported Login rotates only on request until its owner chooses one. */
import { at } from '../../../src/core/json.ts'
import { pathIn } from '../output/commands.ts'
import { wrap } from '../output/layout.ts'
import { LOGINS_FILE } from '../output/manifests.ts'
import { isLoginOf, readManifests } from '../verify/folder.ts'
import type { ApplicationState } from '../verify/state.ts'

const MONTHLY = 'schedule: "0 3 1 * *"'

/** Returns the lines that suggest a schedule for each Login that has none. */
export async function describeMissingSchedules(
  folder: string,
  applications: readonly ApplicationState[],
): Promise<readonly string[]> {
  const path = pathIn(folder, LOGINS_FILE)
  // The revocation has succeeded, and a damaged file must not turn it into a failure.
  const manifests = await readManifests(path).catch(() => [])
  return applications.flatMap((application) => {
    const { namespace, login, loginObject } = application
    const manifest = manifests.find((each) => isLoginOf(application, each))
    if (at(loginObject ?? manifest, 'spec', 'rotation', 'schedule')) return []
    const [field, line] = at(manifest, 'spec', 'rotation')
      ? ['spec.rotation', `    ${MONTHLY}`]
      : ['spec', `  rotation: { ${MONTHLY} }`]
    const advice = `The Login ${namespace}/${login} has no schedule yet. To rotate monthly, add this line to its ${field} in ${path}, and apply the folder:`
    return ['', ...wrap('', advice), line]
  })
}

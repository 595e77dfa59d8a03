import { readFile } from 'node:fs/promises'

/** Reads from the Kubernetes API as this pod, or sends a merge patch. */
export async function kube<T>(path: string, patch?: object): Promise<T> {
  const token = await readFile('/var/run/secrets/kubernetes.io/serviceaccount/token', 'utf8')
  const answer = await fetch(`https://kubernetes.default.svc${path}`, {
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/merge-patch+json' },
    ...(patch && { method: 'PATCH', body: JSON.stringify(patch) }),
  })
  const text = await answer.text()
  if (!answer.ok) throw new Error(`${path}: ${text}`)
  return JSON.parse(text)
}

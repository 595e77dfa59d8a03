/** Redirects from the former addresses of pages. They are static files, so that they work on any web server. */
import { posix } from 'node:path'
import table from './redirects.json' with { type: 'json' }

/** The current path of a page, by its former path. */
export const REDIRECTS: Readonly<Record<string, string>> = table

export const toHtmlPath = (source: string): string => source.replace(/\.md$/, '.html')

export function redirectPage(from: string, to: string): string {
  const url = toHtmlPath(posix.relative(posix.dirname(from), to))
  return `<!doctype html>
<title>Redirecting</title>
<script>location.replace('${url}' + location.hash)</script>
<noscript><meta http-equiv="refresh" content="0; url=${url}"></noscript>
`
}

/** The type of `#page-files`. From source it is `dev/page-files.ts`, and a bundle has the built files in its place. */
import type { PageFiles } from '../core/web-ui.ts'

export function loadPageFiles(): Promise<PageFiles>

/** The type of `#page-files`. From source it is `dev/page-files.ts`, and a bundle has the built files in its place. */
import type { WebUiFiles } from '../core/web-ui.ts'

export function loadWebUiFiles(): Promise<WebUiFiles>

/** The type of `#web-ui-files`. From source it is `dev/web-ui-files.ts`, and a bundle has the built files in its place. */
import type { WebUiFiles } from '../core/web-ui.ts'

export function loadWebUiFiles(): Promise<WebUiFiles>

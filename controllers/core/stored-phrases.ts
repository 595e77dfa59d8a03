/**
 * The phrases that mintonce stores in a status, a record or a generated file, and looks for when it reads that back. An
 * earlier release may have written them, so never reword these. Do not add to them: store a reason or a field instead.
 */

/** Starts the message about a stray user that has no ownership marker. The operator keeps it until its next search. */
export const REMOVED_NAME = 'This AccountSet has removed a user of that name, but the name can log in again.'

/** Like `REMOVED_NAME`, for a MySQL or MariaDB account with the same name and another host. */
export const AT_OTHER_HOST =
  "This AccountSet used to manage a user of that name, and the name can log in at a host other than '%'."

/** Starts each comment that `mintonce import` writes about something that `import finish` adds. */
export const UNTIL_FINISH = '# Until "import finish":'

/** Ends the last skip of an entry in a conversion record, and counts the skips that did not fit. */
export const omittedSkips = (count: number): string => ` (and ${count} more)`

/** Matches the text of `omittedSkips`, and captures its count. */
export const OMITTED_SKIPS = / \(and (\d+) more\)$/

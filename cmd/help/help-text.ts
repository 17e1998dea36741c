/**
 * A command's help: one-line summary, description, and examples without the leading `evenkeel`.
 * Options are described where they are defined.
 */
export type HelpText = readonly [summary: string, description: string, ...examples: string[]];

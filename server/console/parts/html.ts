import htmModule from 'htm';
import { type ComponentChildren, h } from 'preact';

/** The library declares its types as those of CommonJS, though browsers get its ES module. */
const htm = htmModule as unknown as typeof htmModule.default;

export type Markup = ComponentChildren;

/**
 * Makes elements of a template. What is put into it stays text. Components are put in by `h`, for
 * the compiler does not look into templates.
 */
export const html: (strings: TemplateStringsArray, ...values: unknown[]) => Markup = htm.bind(h);

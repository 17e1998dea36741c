import htmModule from 'htm';
import { type ComponentChildren, h } from 'preact';

/**
 * The `htm` library, recast because its types are declared for CommonJS, while browsers load its ES
 * module.
 */
const htm = htmModule as unknown as typeof htmModule.default;

export type Markup = ComponentChildren;

/**
 * Tagged template that builds Preact elements. Interpolated strings stay text, so they can't inject
 * HTML. Create components with `h` instead, because the compiler can't check props inside a
 * template.
 */
export const html: (strings: TemplateStringsArray, ...values: unknown[]) => Markup = htm.bind(h);

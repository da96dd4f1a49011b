/**
 * The functions that compilers call for `"jsx": "precompile"` and `"jsx": "react-jsx"`. Programs
 * import `web/jsx` instead.
 *
 * @module
 */
export { jsx, jsx as jsxs } from "./create_element.ts";
export { Fragment } from "./fragment.ts";
export { jsxAttr, jsxEscape, jsxTemplate } from "./precompile.ts";
export type { JSX } from "./types.ts";

/**
 * The functions that compilers call for `"jsx": "react-jsxdev"`, which is Bun's default. Programs
 * import `web/jsx` instead.
 *
 * @module
 */
export { jsx as jsxDEV } from "./create_element.ts";
export { Fragment } from "./fragment.ts";
export type { JSX } from "./types.ts";

/**
 * JSX for pages that the server renders, escaped by the rules of the templates.
 *
 * Set `jsxImportSource` to this module, and `jsx` to `"react-jsx"`. Then `c.html(<Page />)` sends
 * a page. Deno's `"precompile"` is faster, but drops the spaces at the end of an element's text.
 *
 * @module
 */
export { createElement } from "./create_element.ts";
export { Fragment } from "./fragment.ts";
export type { TemporalValue } from "./attribute_types.ts";
export type { Child, Component, JSX, JsxElement } from "./types.ts";
export {
  SafeContent,
  safeCss,
  safeHtml,
  safeJs,
  type SafeKind,
  safeSrcset,
  safeUrl,
} from "../template/safe_content.ts";

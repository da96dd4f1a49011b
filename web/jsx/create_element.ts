import { deferRejections } from "./_rejections.ts";
import { TreeElement } from "./_render.ts";
import type { Props } from "./_tag.ts";
import type { Child, Component, JsxElement } from "./types.ts";

const NO_PROPS = Object.freeze({});

/**
 * Creates an element of a tag or a component, whose children are in `props`. The component is
 * called when the element is rendered. A server has no use for the key and the source position.
 *
 * @throws {TypeError} If `type` is neither a string nor a function.
 */
export function jsx(
  type: string | Component<never>,
  props: object | null,
  ..._keyAndSource: unknown[]
): JsxElement {
  if (typeof type !== "string" && typeof type !== "function") {
    throw new TypeError(`Cannot create an element: expected a tag or function, got ${typeof type}`);
  }
  for (const name in props) deferRejections((props as Props)[name]);
  return new TreeElement(type, props ?? NO_PROPS);
}

/**
 * Creates an element without JSX syntax. Compilers also call it where `key` follows a spread.
 *
 * @throws {TypeError} If `type` is neither a string nor a function.
 *
 * @example
 * ```ts
 * import { createElement } from "@groundwork/std/web/jsx";
 * import { assertEquals } from "@std/assert";
 *
 * const link = createElement("a", { href: "/tea" }, "Tea & cake");
 * assertEquals(await link.toHtml(), '<a href="/tea">Tea &amp; cake</a>');
 * ```
 */
export function createElement(
  type: string | Component<never>,
  props?: object | null,
  ...children: Child[]
): JsxElement {
  // Babel's development mode adds the two names with underscores.
  const { key: _key, __self, __source, ...rest } = (props ?? NO_PROPS) as Record<string, unknown>;
  if (children.length > 0) rest["children"] = children.length === 1 ? children[0] : children;
  return jsx(type, rest);
}

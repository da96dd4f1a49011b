import { TreeElement } from "./_render.ts";
import type { Child, JsxElement } from "./types.ts";

/** Groups children without a tag around them, as `<>…</>` does. */
export function Fragment(props: { children?: Child }): JsxElement {
  return new TreeElement(childrenOf, props);
}

function childrenOf({ children }: { children?: Child }): Child {
  return children;
}

/**
 * The calls that Deno's `precompile` emits. The transform does not say where a value stands, so
 * nothing is escaped here: the renderer reads the place from the template's text.
 */
import { deferRejections } from "./_rejections.ts";
import { TemplateElement } from "./_render.ts";
import type { JsxElement } from "./types.ts";

/** Creates an element of fixed markup with a value between each two strings. */
export function jsxTemplate(strings: readonly string[], ...values: unknown[]): JsxElement {
  return new TemplateElement(strings, values);
}

/** Marks a value of {@linkcode jsxTemplate} as an attribute. */
export function jsxAttr(name: string, value: unknown): { name: string; value: unknown } {
  return { name, value: deferRejections(value) };
}

/** Passes a child to {@linkcode jsxTemplate}, which escapes it for its place. */
export function jsxEscape(child: unknown): unknown {
  return deferRejections(child);
}

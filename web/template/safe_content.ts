/** Text that templates and JSX write without escaping it. */

/**
 * In which context a {@linkcode SafeContent} is trusted.
 *
 * @category Templates
 */
export type SafeKind = "html" | "attribute" | "url" | "srcset" | "js" | "css";

/**
 * Text that its author vouches for in one context; made by `safeHtml()` and its siblings. In every
 * other context it is escaped as any text is.
 *
 * @example
 * ```ts
 * import {
 *   safeAttribute,
 *   SafeContent,
 *   safeCss,
 *   safeHtml,
 *   safeJs,
 *   safeSrcset,
 *   safeUrl,
 *   TemplateSet,
 * } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const render = (source: string, value: SafeContent) => {
 *   const templates = new TemplateSet();
 *   templates.add("page", source);
 *   return templates.render("page", value);
 * };
 *
 * assertEquals(render("<p>{{.}}</p>", safeHtml("<b>Hi</b>")), "<p><b>Hi</b></p>");
 * assertEquals(render("<p {{.}}>", safeAttribute('lang="en"')), '<p lang="en">');
 * assertEquals(render('<p style="{{.}}">', safeCss("color: red")), '<p style="color: red">');
 * assertEquals(render("<script>{{.}}</script>", safeJs("go()")), "<script>go()</script>");
 * assertEquals(render('<a href="{{.}}">', safeUrl("sms:112")), '<a href="sms:112">');
 * assertEquals(render('<img srcset="{{.}}">', safeSrcset("a.png 2x")), '<img srcset="a.png 2x">');
 * ```
 *
 * @category Templates
 */
export class SafeContent {
  /** The context it is trusted in. */
  readonly kind: SafeKind;
  /** The text. */
  readonly text: string;

  /** Wraps `text`; the caller states that it is safe as `kind`. */
  constructor(kind: SafeKind, text: string) {
    this.kind = kind;
    this.text = text;
  }

  /** The text. */
  toString(): string {
    return this.text;
  }
}

/**
 * States that `text` is HTML that is safe between tags without escaping.
 *
 * @see {@linkcode SafeContent} for an example.
 *
 * @category Templates
 */
export function safeHtml(text: string): SafeContent {
  return new SafeContent("html", text);
}

/**
 * States that `text` is a whole attribute, such as `lang="en"`, that is safe inside a tag.
 *
 * @see {@linkcode SafeContent} for an example.
 *
 * @category Templates
 */
export function safeAttribute(text: string): SafeContent {
  return new SafeContent("attribute", text);
}

/**
 * States that `text` is a URL that may be used whatever its scheme.
 *
 * @see {@linkcode SafeContent} for an example.
 *
 * @category Templates
 */
export function safeUrl(text: string): SafeContent {
  return new SafeContent("url", text);
}

/**
 * States that `text` is a srcset value.
 *
 * @see {@linkcode SafeContent} for an example.
 *
 * @category Templates
 */
export function safeSrcset(text: string): SafeContent {
  return new SafeContent("srcset", text);
}

/**
 * States that `text` is a JavaScript expression.
 *
 * @see {@linkcode SafeContent} for an example.
 *
 * @category Templates
 */
export function safeJs(text: string): SafeContent {
  return new SafeContent("js", text);
}

/**
 * States that `text` is CSS that is safe in a declaration without escaping.
 *
 * @see {@linkcode SafeContent} for an example.
 *
 * @category Templates
 */
export function safeCss(text: string): SafeContent {
  return new SafeContent("css", text);
}

/**
 * The key under which `form.field()` tells a `<select>` in JSX how to end. The function is called
 * after the options are written, and returns the rest of the element.
 */
export const SELECT_END: unique symbol = Symbol("end of a select");

/** The key under which `form.input()` gives an `<input>` in JSX the HTML that follows it. */
export const AFTER_INPUT: unique symbol = Symbol("after an input");

/** The attributes of a control that may have these keys. */
export interface ControlProps {
  readonly [AFTER_INPUT]?: string;
  readonly [SELECT_END]?: (isMultiple: boolean) => string;
}

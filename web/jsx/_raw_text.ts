/** Writes the content of `<script>`, `<style>`, `<textarea>` and the other elements without tags. */
import {
  type Context,
  ContextError,
  escaperFor,
  isTrusted,
  keepFirstNewline,
  scanText,
  TEXT,
} from "../template/escaping.ts";
import { warnOfCss, warnOfUrl, withWarning } from "./_blocked.ts";

/** The first `type` of a start tag that we wrote, which is the one that a browser uses. */
const TYPE_ATTRIBUTE = /^<\w+(?: [^ =>]+(?:="[^"]*")?)*? type(?:="(?<type>[^"]*)")?[ >]/;

/**
 * Returns the content of a raw element. `safeJs()` and `safeCss()` play the part of a template's
 * own text: each other value is escaped for the place at which that text has arrived.
 */
export function rawText(start: Context, values: readonly unknown[]): string {
  const { element, content } = start;
  let context = start;
  let html = "";
  let unscanned = "";

  for (const value of values) {
    if ((content === "js" || content === "css") && isTrusted(value, content)) {
      html += value.text;
      unscanned += value.text;
      continue;
    }

    const found = escaperFor(after(context, unscanned));
    if (typeof found === "string") throw cannotWrite(element, found);
    const warn = found.context.code.startsWith("url") ? warnOfUrl : warnOfCss;
    const escape = content === "css" ? withWarning(found.escape, warn, "<style>") : found.escape;
    html += escape(value);
    context = found.context;
    unscanned = "";
  }

  return element === "textarea" ? keepFirstNewline(html) : html;
}

/** Returns the context that follows the start tag of a raw element. */
export function contextIn(element: string, startTag: string): Context {
  if (element !== "script") {
    return { ...TEXT, html: "raw", element, content: element === "style" ? "css" : "text" };
  }
  const type = TYPE_ATTRIBUTE.exec(startTag)?.groups?.["type"] ?? "";
  return scanText(TEXT, `<script type="${type}">`).context;
}

function after(context: Context, code: string): Context {
  try {
    return scanText(context, code).context;
  } catch (error) {
    throw error instanceof ContextError ? cannotWrite(context.element, error.message) : error;
  }
}

function cannotWrite(element: string, reason: string): TypeError {
  return new TypeError(`Cannot write a value in <${element}>: ${reason}`);
}

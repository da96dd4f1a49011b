/** Turns the JSX that `c.html()` is given into text. It loads no runtime. */
import { type HonoElement, renderHono } from "./hono_element.ts";

/** The members by which the kinds of pages are told apart. */
interface Page {
  [Symbol.toStringTag]?: string;
  toHtml(): string | Promise<string>;
  isEscaped?: true;
  [Symbol.asyncIterator]?: unknown;
}

/** Renders an element. Other bodies, such as bytes and streams, are returned as they are. */
export function renderPage(given: unknown): string | Promise<string> {
  const page = given as Page | undefined;
  if (page instanceof Promise) {
    return page.then((ready) =>
      typeof ready === "string"
        ? refuse("a promise of", "write c.html(await …)")
        : renderPage(ready)
    );
  }
  if (isElement(page)) return page!.toHtml();

  if (
    Array.isArray(page) && page.some((item) => isElement(item) || item?.isEscaped || item?.then)
  ) {
    // Nothing else awaits these, and a failure would end the process.
    Promise.allSettled(page);
    refuse("an array as", "wrap it in <>…</>");
  }

  // A stream of `node:fs` has no text of its own either, but it is a body.
  const hasNoText = [page].flat().some((item) =>
    item?.toString === Object.prototype.toString && `${item}` === "[object Object]"
  );
  if (hasNoText && !page![Symbol.asyncIterator]) refuse("an object as", "render it to a string");
  return page?.isEscaped ? renderHono(page as HonoElement) : given as string;
}

function isElement(page: Page | undefined): boolean {
  return page?.[Symbol.toStringTag] === "JsxElement";
}

function refuse(subject: string, advice: string): never {
  throw new TypeError(`Cannot answer with ${subject} HTML: ${advice}`);
}

/** The frame of all pages. Everything in braces is escaped, except `safeCss()` and `safeJs()`. */
import type { Context } from "@groundwork/std/web/app";
import { type Child, safeCss, safeJs } from "@groundwork/std/web/jsx";

const STYLE = safeCss(`
  :root { color-scheme: light dark; font: 1rem/1.5 system-ui }
  body { max-width: 36rem; margin: 2rem auto; padding: 0 1rem; overflow-wrap: anywhere }
  label { display: block; margin-block: 0.5rem }
  fieldset label { display: inline-block; margin-right: 1rem; vertical-align: top }
  textarea { display: block; width: 100%; box-sizing: border-box }
  [aria-invalid] { outline: 2px solid crimson }
  small, [role=alert] { display: block; color: crimson }
`);

/** The second click on a form that works once, such as an invitation, would show an error. */
const IGNORE_DOUBLE_CLICKS = safeJs(`
  let sentAt = -Infinity;
  addEventListener("submit", (event) => {
    if (event.timeStamp - sentAt < 1000) event.preventDefault();
    else sentAt = event.timeStamp;
  });
`);

/** Tells a browser that loads a page from the client of an API, which needs a plain error. */
export function acceptsHtml(c: Context): boolean {
  return c.req.headers.get("accept")?.includes("text/html") ?? false;
}

export function Layout({ title, children }: { title: string; children: Child }) {
  return (
    <html lang="en">
      <head>
        <meta charset="utf-8" />
        <meta name="viewport" content="width=device-width" />
        <title>{title}</title>
        <style>{STYLE}</style>
        <script type="module">{IGNORE_DOUBLE_CLICKS}</script>
      </head>
      <body>
        <h1>{title}</h1>
        {children}
      </body>
    </html>
  );
}

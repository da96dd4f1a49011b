/** Tells which addresses can run code. Templates and JSX block these, and no others. */

/** Browsers skip these at the start of an address, and some of them within its scheme. */
// deno-lint-ignore no-control-regex
const SKIPPED = /^[\u0000-\u0020]+|[\t\n\r]/g;
const SCRIPT_SCHEME = /^(?:java|vb|live)script:/;
const DATA_TYPE = /^data:(?:(?<type>[^;,]*)[;,])?/;

/** Media and downloads, which no browser opens as a page with scripts. No type means plain text. */
const INERT_TYPE =
  /^(?:(?:image|audio|video|font)\/[\w.-]+|text\/(?:plain|csv|calendar|vcard)|application\/(?:pdf|json|zip|octet-stream)|)$/;

/** These load an SVG as an image, whose scripts do not run. */
const IMAGE_ELEMENTS = /^(?:img|image|feimage|source|video|link|style)$/;

/** Whether `url` can run code on `element`, which is in lower case, and `style` for any CSS. */
export function canRunCode(url: string, element: string): boolean {
  if (!url.includes(":")) return false;

  const address = url.replace(SKIPPED, "").toLowerCase();
  const data = DATA_TYPE.exec(address);
  if (data === null) return SCRIPT_SCHEME.test(address);

  // Without its end, the type could be continued by the next value.
  const type = data.groups!["type"];
  if (type === undefined || element === "script") return true;
  return type === "image/svg+xml" ? !IMAGE_ELEMENTS.test(element) : !INERT_TYPE.test(type);
}

/** Sitemaps by sitemaps.org: a `urlset`, a `sitemapindex` or a URL a line, each plain or gzipped. */
import { decode } from "../_inflate.ts";
import { type Chunks, decodeText, limited, withHead } from "./_body.ts";
import { extended } from "./_selection.ts";
import { HtmlTokenizer } from "./html_tokenizer.ts";
import { normalizeUrl } from "./normalize_url.ts";

/** The protocol's limits for one file. */
const MAX_URLS = 50_000;
const MAX_BYTES = 52_428_800;

export interface Sitemap {
  readonly pages: string[];
  readonly sitemaps: string[];
}

export async function readSitemap(body: Chunks): Promise<Sitemap> {
  const found: Sitemap = { pages: [], sitemaps: [] };
  let list = found.pages;
  let isXml = false;
  let location = "";
  const endLocation = () => {
    const url = list.length < MAX_URLS && location !== "" ? normalizeUrl(location) : undefined;
    if (url !== undefined) list.push(url);
    location = "";
  };
  const tokenizer = new HtmlTokenizer({
    startTag(name) {
      if (name === "sitemapindex") list = found.sitemaps;
      location = "";
    },
    text: (text) => location = extended(location, text),
    endTag: (name) => name === "loc" && endLocation(),
  }, { isForeign: () => true });
  for await (const text of decodeText(limited(gunzipped(body), MAX_BYTES), "")) {
    isXml ||= text.includes("<");
    if (isXml) {
      tokenizer.write(text);
      continue;
    }
    for (const [index, line] of text.split("\n").entries()) {
      if (index > 0) endLocation();
      location = extended(location, line);
    }
  }
  if (isXml) tokenizer.end();
  else endLocation();
  return found;
}

async function* gunzipped(body: Chunks): Chunks {
  const chunks = withHead(body, 2);
  const head: Uint8Array = (await chunks.next()).value;
  async function* whole() {
    yield head;
    yield* chunks;
  }
  yield* head[0] === 0x1f && head[1] === 0x8b ? decode(whole(), ["gzip"]) : whole();
}

import { DEFAULT_PORT } from "./protocol.ts";

/** Reads an HTTP URL, or `HOST[:PORT]` with the server's default port; `undefined` for other text. */
export function parseServerUrl(text: string): URL | undefined {
  const isBare = !text.includes("://"), hasPort = /^[^/]*:\d+(?:\/|$)/.test(text);
  const full = isBare ? `http://${text}` : text;
  if (!URL.canParse(full)) return undefined;
  const url = new URL(full);
  if (isBare && !hasPort) url.port = String(DEFAULT_PORT);
  return /^https?:$/.test(url.protocol) ? url : undefined;
}

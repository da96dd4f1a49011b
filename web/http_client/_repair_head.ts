/** Rewrites the head of a response from a careless server into one that the strict parser accepts. */
import { TOKEN } from "./message.ts";

/** Repairs what browsers tolerate. Lengths that differ stay, and are refused by the parser. */
export function repairHead(text: string): string {
  const [statusLine, ...lines] = text.replace(/\r?\n[ \t]+/g, " ").split(/\r?\n/);
  const fields = lines.flatMap((line) => {
    const colon = line.indexOf(":");
    const name = line.slice(0, colon).trim().toLowerCase();
    if (colon < 0 || !TOKEN.test(name)) return [];
    return [{ name, value: line.slice(colon + 1).replace(/[^\t\x20-\x7e\x80-\xff]/g, " ") }];
  });
  // RFC 9112, section 6.3: `Transfer-Encoding` overrides a length, and equal lengths count as one.
  const isChunked = fields.some(({ name }) => name === "transfer-encoding");
  const lengths = fields.filter(({ name }) => name === "content-length" && !isChunked)
    .flatMap(({ value }) => value.split(",")).map((length) => length.trim());
  return [
    statusLine,
    ...fields.filter(({ name }) => name !== "content-length")
      .map(({ name, value }) => `${name}:${value}`),
    ...[...new Set(lengths)].map((length) => `content-length:${length}`),
    "\r\n",
  ].join("\r\n");
}

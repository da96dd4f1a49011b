/**
 * Writes a `Content-Disposition` header (RFC 6266): whether a browser saves or shows the response,
 * and under which name. A non-ASCII name is sent as `filename*`, with an ASCII fallback for older
 * clients.
 *
 * @example
 * ```ts
 * import { contentDisposition } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(
 *   contentDisposition("attachment", "Rechnung März.pdf"),
 *   `attachment; filename="Rechnung M_rz.pdf"; filename*=UTF-8''Rechnung%20M%C3%A4rz.pdf`,
 * );
 * ```
 *
 * @category Files and uploads
 */
export function contentDisposition(type: "attachment" | "inline", filename?: string): string {
  if (filename === undefined) return type;
  // Clients must not take folders from here, and some would.
  const name = filename.toWellFormed().replace(/[/\\\p{Cc}]/gu, "_");
  const plain = name.replace(/[^\x20-\x7e]/gu, "_").replaceAll('"', "'");
  if (plain === name && !name.includes("%")) return `${type}; filename="${plain}"`;
  const encoded = encodeURIComponent(name).replace(
    /['()*]/g,
    (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`,
  );
  return `${type}; filename="${plain.replaceAll("%", "_")}"; filename*=UTF-8''${encoded}`;
}

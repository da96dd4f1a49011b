/** TLS that an init script has turned on with `ALTER SYSTEM`. */
import { readFileSync } from "node:fs";
import { posix } from "node:path";
import { decodeText } from "../../../_internal/decode_text.ts";
import type { ServerTls } from "../../../_internal/net/server_tls.ts";
import { throughMounts } from "./_mounts.ts";
import type { PostgresSettings } from "./definition.ts";

/**
 * Returns the TLS that the stored settings describe, whose paths are those of the container.
 *
 * @throws {Error} If a file that they name is not in a mount, or an authority's cannot be read.
 */
export function readStoredTls(
  stored: ReadonlyMap<string, string>,
  { initMounts = {} }: PostgresSettings,
): ServerTls {
  const pathOf = (name: string) => {
    const path = stored.get(name) ?? "";
    const mounted = posix.isAbsolute(path) && throughMounts(initMounts, posix.normalize(path));
    if (mounted) return mounted;
    throw new Error(`${name} is "${path}", but must be the absolute path of a mounted file`);
  };
  const textOf = (name: string) =>
    stored.get(name) && decodeText(readFileSync(pathOf(name)), stored.get(name)!);

  const files = { certFile: pathOf("ssl_cert_file"), keyFile: pathOf("ssl_key_file") };
  const ca = textOf("ssl_ca_file");
  const revoked = ca && textOf("ssl_crl_file");
  return { ...files, ...ca && { ca }, ...revoked && { revocationLists: [revoked] } };
}

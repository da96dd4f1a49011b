/** The configuration of an installed PostgreSQL: its arguments, its rules for logins, and its certificate. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { hasFiles } from "../../_internal/net/server_tls.ts";
import { isWindows } from "../../_internal/platform.ts";
import { HOSTNAME } from "../drivers/control.ts";
import type { PostgresSettings } from "../services/postgres/definition.ts";
import type { Workspace } from "./_workspace.ts";

export const LOGIN_FILE = "pg_hba.conf";
/** Node.js has no Unix sockets on Windows, so trusted clients come from this address there. */
export const TRUSTED_ADDRESS = "127.0.0.2";
/** The driver's own superuser. PostgreSQL refuses to alter a role with this prefix, and dumps leave it out. */
export const ADMIN_ROLE = "pg_groundwork";
/** They begin the file, whatever follows. */
export const FIRST_RULES: string = [
  ...["all", "replication"].map((database) =>
    isWindows() ? `host ${database} all ${TRUSTED_ADDRESS}/32 trust` : `local ${database} all trust`
  ),
  `host all,replication ${ADMIN_ROLE} all reject`,
].join("\n");

/** Settings that name a container's files, addresses or commands, which must not count on this machine. */
const OF_CONTAINER =
  /^(?:port|listen_addresses|unix_socket_\w+|data_directory|(?:config|hba|ident|external_pid|ssl_\w+)_file|\w+_command|krb_server_keyfile|ssl_crl_dir|archive_library|log_directory|stats_temp_directory|dynamic_shared_memory_type|huge_pages)$/;
/** A copied `postgresql.conf` repeats its `initdb`'s locale in these, and this machine may lack that. */
const ENGLISH_LOCALE = /^lc_\w+=en_US\b/;

function tlsSettingsOf({ tls }: PostgresSettings): Record<string, string> {
  if (tls === undefined) return { ssl: "off" };
  return {
    ssl: "on",
    ssl_cert_file: "server.crt",
    ssl_key_file: "server.key",
    ...tls.ca && { ssl_ca_file: "root.crt" },
    ...tls.revocationLists && { ssl_crl_file: "root.crl" },
  };
}

/** Returns the settings that keep the server private and its writes in the cache. */
export function fixedSettingsOf(settings: PostgresSettings): Record<string, string> {
  return {
    listen_addresses: HOSTNAME,
    krb_server_keyfile: "",
    fsync: "off",
    full_page_writes: "off",
    archive_mode: "off",
    logging_collector: "off",
    log_destination: "stderr",
    ...tlsSettingsOf(settings),
  };
}

/** Returns the project's settings that apply, and those that would change something but cannot, as `name=value`. */
export function sortSettings(settings: PostgresSettings): { applied: string[]; dropped: string[] } {
  const fixed = new Map(Object.entries(fixedSettingsOf(settings)));
  const applied: string[] = [];
  const dropped: string[] = [];

  for (const [written, value] of Object.entries(settings.settings ?? {})) {
    const name = written.toLowerCase().replaceAll("-", "_");
    const setting = `${name}=${value}`;
    const isEnglish = ENGLISH_LOCALE.test(setting);
    const isSoAnyway = isEnglish
      ? settings.locale?.startsWith("en_US")
      : fixed.get(name) === String(value).replace(/^(?:off|false|no|0)$/i, "off");
    if (isSoAnyway) continue;

    // A fork begins with a backup, which needs more than the minimal log.
    const isDropped = isEnglish || fixed.has(name) || OF_CONTAINER.test(name) ||
      /^wal_level=minimal$/i.test(setting);
    (isDropped ? dropped : applied).push(setting);
  }
  return { applied, dropped };
}

/** Returns the arguments of `postgres`. They also override what init scripts write into its files. */
export function serverArgumentsOf(
  settings: PostgresSettings,
  folder: string,
  port: number,
): string[] {
  const own = {
    port,
    unix_socket_directories: isWindows() ? "" : `"${folder}"`,
    data_directory: folder,
    hba_file: join(folder, LOGIN_FILE),
    ident_file: join(folder, "pg_ident.conf"),
    ...fixedSettingsOf(settings),
  };
  return [...sortSettings(settings).applied, ...Object.entries(own).map((pair) => pair.join("="))]
    .flatMap((setting) => ["-c", setting]);
}

/** Writes the files of the setting `tls` into a data folder. */
export function writeCertificate(
  workspace: Workspace,
  { tls }: PostgresSettings,
  folder: string,
): void {
  if (tls === undefined) return;

  const { cert, key } = hasFiles(tls)
    ? { cert: readFileSync(tls.certFile), key: readFileSync(tls.keyFile) }
    : "certificates" in tls
    ? tls.certificates[0]!
    : tls;
  workspace.writeFile(join(folder, "server.crt"), cert);
  workspace.writeFile(join(folder, "server.key"), key);
  workspace.writeFile(join(folder, "root.crt"), [tls.ca ?? []].flat().join("\n"));
  workspace.writeFile(join(folder, "root.crl"), tls.revocationLists?.join("\n") ?? "");
}

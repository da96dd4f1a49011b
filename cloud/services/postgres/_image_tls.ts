/** `ssl=on` and its files (PostgreSQL's manual, "Secure TCP/IP Connections with SSL"). */
import { posix } from "node:path";
import type { ServerTls } from "../../../_internal/net/server_tls.ts";
import type { Container } from "../../image_settings/container.ts";
import { bitnamiNames } from "./_bitnami.ts";
import { ON } from "./_image_settings.ts";

type Values = Readonly<Record<string, string>>;

/** Debian's image comes with this self-signed certificate. */
const SNAKE_OIL = "/etc/ssl/certs/ssl-cert-snakeoil.pem";
const READ = /^ssl(?:_(?:ca|cert|crl|key)_file)?$/;

/** A server's TLS, if it has any. */
export interface ImageTls {
  /** Empty with `authorityFile`: the host then makes the certificate. */
  readonly tls?: Partial<ServerTls>;
  readonly authorityFile?: string;
  /** The settings that are not about it. */
  readonly others: Values;
}

/** Returns the settings that Bitnami's variables stand for. */
function bitnamiSettings(container: Container): Values {
  const read = (name: string) => container.variable(...bitnamiNames(name));
  if (!container.isBitnami || !ON.test(read("ENABLE_TLS") ?? "")) return {};
  // With an authority, that image also rewrites its rules for logins.
  if (read("TLS_CA_FILE")) {
    container.refuse("logins by certificate", ...bitnamiNames("TLS_CA_FILE"));
  }
  return {
    ssl: "on",
    ssl_cert_file: read("TLS_CERT_FILE") ?? "",
    ssl_key_file: read("TLS_KEY_FILE") ?? "",
  };
}

/** @param dataFolder Where relative paths start. */
export function readTls(container: Container, given: Values, dataFolder: string): ImageTls {
  const settings = { ...bitnamiSettings(container), ...given };
  if (!ON.test(settings["ssl"] ?? "")) return { others: given };

  const others = Object.fromEntries(Object.entries(given).filter(([name]) => !READ.test(name)));
  const targetOf = (path: string) => posix.resolve(container.resolve(dataFolder), path);
  const certificate = targetOf(settings["ssl_cert_file"] || "server.crt");
  const { ssl_ca_file: authority, ssl_crl_file: revoked } = settings;
  if (certificate === SNAKE_OIL && !container.mounted(SNAKE_OIL)) {
    if (authority && authority !== SNAKE_OIL) container.refuse(`ssl_ca_file with ${SNAKE_OIL}`);
    return { tls: {}, authorityFile: SNAKE_OIL, others };
  }

  const tls = {
    certFile: container.fileAt(certificate),
    keyFile: container.fileAt(targetOf(settings["ssl_key_file"] || "server.key")),
    ...authority && { ca: container.read(targetOf(authority)) },
    ...authority && revoked && { revocationLists: [container.read(targetOf(revoked))] },
  };
  return { tls, others };
}

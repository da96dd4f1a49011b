/** The `tls-*` parameters of redis.conf, as the TLS settings of listeners and of a replica's link. */
import { createPrivateKey } from "node:crypto";
import { resolve } from "@std/path";
import { findFiles } from "../common/cli/find_files.ts";
import type { DialTls } from "../../_internal/net/dial.ts";
import {
  type ListenerTls,
  loadCertificates,
  type TlsVersions,
} from "../../_internal/net/server_tls.ts";
import { decodeText } from "../../_internal/decode_text.ts";
import { pemCertificates } from "../../_internal/pem.ts";
import type { Config } from "./_config.ts";

function read(config: Config, name: string): string {
  if (config.text(name) === "") throw new Error(`TLS needs ${name}`);
  const path = config.path(name);
  try {
    return decodeText(Deno.readFileSync(path), path);
  } catch (cause) {
    throw new Error(`Cannot read ${name}: ${(cause as Error).message}`, { cause });
  }
}

function identity(config: Config, prefix: "tls" | "tls-client"): { cert: string; key: string } {
  const cert = read(config, `${prefix}-cert-file`);
  const key = read(config, `${prefix}-key-file`);
  const passphrase = config.path(`${prefix}-key-file-pass`);
  if (!key.includes("ENCRYPTED")) return { cert, key };
  const plain = createPrivateKey({ key, passphrase }).export({ type: "pkcs8", format: "pem" });
  return { cert, key: String(plain) };
}

/** Returns the server's certificate and key, checked here so that an error names their parameters. */
function serverIdentity(config: Config): { cert: string; key: string } {
  const own = identity(config, "tls");
  try {
    loadCertificates(own);
  } catch (cause) {
    throw new Error((cause as Error).message.replace(/"(cert|key)"/g, "tls-$1-file"), { cause });
  }
  return own;
}

function readAuthorities(config: Config): string[] {
  const folder = config.path("tls-ca-cert-dir");
  if (folder !== "") {
    const texts = findFiles(resolve(folder, "*")).map((path) => Deno.readTextFileSync(path));
    const found = [...new Set(texts)].filter((text) => pemCertificates(text).length > 0);
    if (found.length === 0) throw new Error("Cannot use tls-ca-cert-dir: it has no certificates");
    if (config.text("tls-ca-cert-file") === "") return found;
    return [...found, read(config, "tls-ca-cert-file")];
  }
  const text = read(config, "tls-ca-cert-file");
  if (pemCertificates(text).length > 0) return [text];
  throw new Error("Cannot use tls-ca-cert-file: it is not a certificate in PEM form");
}

/** Returns the range of `tls-protocols`. The runtime has no versions before 1.2, so those are left out. */
function versions(config: Config): TlsVersions {
  const names = config.text("tls-protocols").toLowerCase().split(/\s+/).filter(Boolean);
  if (names.length === 0) return {};
  const unknown = names.find((name) => !/^tlsv1(?:\.[1-3])?$/.test(name));
  if (unknown !== undefined) throw new Error(`tls-protocols has an unknown version: ${unknown}`);
  const [has12, has13] = [names.includes("tlsv1.2"), names.includes("tlsv1.3")];
  if (!has12 && !has13) throw new Error("tls-protocols needs TLSv1.2 or TLSv1.3");
  return { minVersion: has12 ? "TLSv1.2" : "TLSv1.3", maxVersion: has13 ? "TLSv1.3" : "TLSv1.2" };
}

/** Returns the settings of `tls-port`. @throws {Error} for a file that is missing. */
export function serverTls(config: Config): ListenerTls {
  const own = { ...serverIdentity(config), ...versions(config) };
  const mode = config.text("tls-auth-clients");
  if (mode === "no") return own;
  const authorities = readAuthorities(config);
  return mode === "yes" ? { ...own, authorities } : { ...own, ca: authorities };
}

/** Returns the settings of the cluster bus, which always requires client certificates. @throws {Error} */
export function busTls(config: Config): ListenerTls {
  return { ...serverIdentity(config), ...versions(config), authorities: readAuthorities(config) };
}

/**
 * Returns the settings of a link to another server, or undefined if `parameter` is off. Like Redis, it checks the
 * chain against `tls-ca-cert-file` and not the name, since Sentinel names primaries by their addresses. Without that
 * file, the system's authorities apply and the name is checked.
 */
export function replicationTls(
  config: Config,
  parameter: "tls-replication" | "tls-cluster" = "tls-replication",
): DialTls | undefined {
  if (!config.yes(parameter)) return undefined;
  const prefix = config.text("tls-client-cert-file") === "" ? "tls" : "tls-client";
  const hasIdentity = config.text(`${prefix}-cert-file`) !== "";
  const own = { ...hasIdentity && identity(config, prefix), ...versions(config) };
  if (config.text("tls-ca-cert-file") + config.text("tls-ca-cert-dir") === "") return own;
  return { ...own, authorities: readAuthorities(config), verify: "chain" };
}

/** The `tls` option of every server: its shape, its check, and the reading of its certificates. */
import type { X509Certificate } from "node:crypto";
import { requireBuiltIn } from "../built_in.ts";
import { messageOf } from "../message_of.ts";
import { checkOptions, type CustomRule, either, type OptionPolicy } from "../options.ts";
import { pemCertificates, pemPrivateKey } from "../pem.ts";
import { absolutePath } from "../disk/file_names.ts";
import { decodeText } from "../decode_text.ts";
import { PEM_TEXT, PEM_TEXTS } from "./pem_rules.ts";

export { PEM_TEXT, PEM_TEXTS };

/**
 * A certificate with its key, as PEM text. One text may hold both.
 *
 * @category Shared types
 */
export interface TlsCertificate {
  /** The certificate chain, the server's own first. */
  cert: string;
  /** The private key. */
  key: string;
}

/**
 * A certificate and its key in files, which are read again when they change.
 *
 * @category Server
 */
export interface TlsFiles {
  /** File with the certificate chain in PEM form, the server's own first. */
  certFile: string | URL;
  /** File with the private key in PEM form. */
  keyFile: string | URL;
}

/**
 * How a server checks the certificates of clients. All values are PEM text.
 *
 * @category Shared types
 */
export interface TlsClientChecks {
  /** Requires a client certificate from one of these authorities. */
  authorities?: readonly string[];
  /** Asks for a client certificate from these authorities, but also admits clients without one. */
  ca?: string | readonly string[];
  /** Lists of revoked certificates. Once a list's next update is due, no certificate is accepted. */
  revocationLists?: readonly string[];
}

/**
 * The `tls` option of a server: a certificate as text, one in files, or several that are chosen by
 * the name that a client asks for (the first is the default).
 *
 * @category Shared types
 */
export type ServerTls =
  & (TlsCertificate | TlsFiles | { certificates: readonly TlsCertificate[] })
  & TlsClientChecks;

/** The versions of TLS that a listener accepts; by default 1.2 and 1.3. */
export interface TlsVersions {
  /** The oldest version. */
  minVersion?: "TLSv1.2" | "TLSv1.3";
  /** The newest version. */
  maxVersion?: "TLSv1.2" | "TLSv1.3";
}

/** The settings of a listener: a checked `tls` option, and versions for a server that lets them be chosen. */
export type ListenerTls = ServerTls & TlsVersions;

/**
 * A certificate that cannot be used; the message names the files and says why.
 *
 * @example
 * ```ts
 * import { CertificateError, serve } from "@groundwork/std/web";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * const start = () =>
 *   serve(
 *     { port: 0, tls: { certFile: "missing.pem", keyFile: "missing.key" } },
 *     () => new Response(),
 *   );
 * assertEquals(assertThrows(start, CertificateError).code, "not_readable");
 * ```
 *
 * @category Server
 */
export class CertificateError extends Error {
  /** Always `CertificateError`. */
  override readonly name = "CertificateError";
  /**
   * The kind of failure:
   *
   * - `not_readable`: a file cannot be read;
   * - `invalid`: the certificate or the key is malformed;
   * - `key_mismatch`: the key belongs to another certificate.
   */
  readonly code: "not_readable" | "invalid" | "key_mismatch";

  /** Makes an error. */
  constructor(code: CertificateError["code"], message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

const FILE: CustomRule = {
  expected: "the path of a file",
  test: (value) => value instanceof URL || (typeof value === "string" && value !== ""),
};
const TEXT_RULES = { cert: PEM_TEXT, key: PEM_TEXT };
const FILE_RULES = { certFile: FILE, keyFile: FILE };
const CLIENT_RULES = {
  authorities: PEM_TEXTS,
  ca: either(PEM_TEXT, PEM_TEXTS),
  revocationLists: PEM_TEXTS,
};

/**
 * Checks a server's `tls` option, and returns it with absolute paths.
 *
 * @param owner The function that takes it, for the message: `serve({ tls })`.
 * @throws {TypeError} Or the policy's error, for an unknown name, a wrong type or a missing half.
 */
export function checkServerTls(
  owner: string,
  tls: ServerTls,
  policy: OptionPolicy = {},
): ServerTls {
  const given = Object(tls) as Record<string, unknown>;
  const own = given.certFile !== undefined || given.keyFile !== undefined
    ? FILE_RULES
    : given.certificates !== undefined
    ? { certificates: "array" }
    : TEXT_RULES;
  const check = <Value extends object>(value: Value, rules: object, more = {}): Value =>
    checkOptions(owner, value, { ...rules, ...more } as never, {
      ...policy,
      required: Object.keys(rules),
    });
  const refuse = (reason: string): never => {
    const message = `Cannot use ${owner}: ${reason}`;
    throw policy.error?.(message, "type") ?? new TypeError(message);
  };
  const checked = check(tls, own, CLIENT_RULES);
  const { authorities, ca, revocationLists } = checked;
  if (authorities?.length === 0) refuse(`"authorities" is empty`);
  if (authorities && ca) refuse(`give "authorities" or "ca", not both`);
  if (revocationLists?.length && !authorities && !ca) {
    refuse(`"revocationLists" needs "authorities"`);
  }
  if (hasFiles(checked)) {
    const [certFile, keyFile] = [absolutePath(checked.certFile), absolutePath(checked.keyFile)];
    return { ...checked, certFile, keyFile };
  }
  if (!hasSeveral(checked)) return checked;
  if (checked.certificates.length === 0) refuse(`"certificates" is empty`);
  return { ...checked, certificates: checked.certificates.map((one) => check(one, TEXT_RULES)) };
}

/** Tells whether the certificate is in files. */
export function hasFiles(tls: ServerTls): tls is TlsFiles & TlsClientChecks {
  return (tls as Partial<TlsFiles>).certFile !== undefined;
}

function hasSeveral(tls: ServerTls): tls is { certificates: readonly TlsCertificate[] } {
  return (tls as { certificates?: unknown }).certificates !== undefined;
}

/** Tells whether the option needs `node:tls`: Deno's own has one certificate, asks for none, and has fixed versions. */
export function needsNodeTls(tls: ListenerTls): boolean {
  return (tls.authorities ?? tls.ca ?? tls.minVersion ?? tls.maxVersion) !== undefined ||
    hasSeveral(tls);
}

/** A certificate in strict PEM form that fits its key. */
export interface LoadedCertificate extends TlsCertificate {
  /** The server's own certificate. */
  readonly leaf: X509Certificate;
}

type Refuse = (code: CertificateError["code"], message: string, cause?: unknown) => Error;

function load(texts: TlsCertificate, names: TlsCertificate, refuse: Refuse): LoadedCertificate {
  let expected = `${names.cert}: it is not a certificate`;
  let loaded: LoadedCertificate;
  let fits: boolean;
  try {
    const chain = pemCertificates(texts.cert);
    const { createPrivateKey, X509Certificate } = requireBuiltIn("node:crypto", "serve TLS");
    const leaf = new X509Certificate(chain[0] ?? "");
    expected = `${names.key}: it is not a private key`;
    loaded = { cert: chain.join(""), key: pemPrivateKey(texts.key) ?? "", leaf };
    fits = leaf.checkPrivateKey(createPrivateKey(loaded.key));
  } catch (error) {
    throw refuse("invalid", `Cannot use ${expected} in PEM form`, error);
  }
  if (fits) return loaded;
  throw refuse(
    "key_mismatch",
    `Cannot use ${names.key}: it is not the key of the certificate ${names.cert}`,
  );
}

function readFile(file: string | URL, what: string): string {
  try {
    return decodeText(Deno.readFileSync(file), "it");
  } catch (error) {
    const message = `Cannot read the ${what} "${file}": ${messageOf(error)}`;
    throw new CertificateError("not_readable", message, { cause: error });
  }
}

/**
 * Reads the certificates of a checked option, the default one first.
 *
 * @throws {CertificateError} If a file is unreadable, is not in PEM form, or has another key.
 * @throws {TypeError} For the same faults in a text.
 */
export function loadCertificates(tls: ServerTls): LoadedCertificate[] {
  if (hasFiles(tls)) {
    const { certFile, keyFile } = tls;
    return [load(
      { cert: readFile(certFile, "certificate"), key: readFile(keyFile, "key") },
      { cert: `"${certFile}"`, key: `"${keyFile}"` },
      (code, message, cause) => new CertificateError(code, message, { cause }),
    )];
  }
  const refuse: Refuse = (_, message, cause) => new TypeError(message, { cause });
  return (hasSeveral(tls) ? tls.certificates : [tls]).map((texts) =>
    load(texts, { cert: `"cert"`, key: `"key"` }, refuse)
  );
}

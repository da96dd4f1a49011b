/**
 * The files of an `AcmeClient`:
 *
 *     account.pem   the account's private key
 *     NAME.pem      a certificate chain and its key; NAME is its first host name
 *     NAME.json     {"version":1,"directoryUrl":…,"fingerprint":…}: where that certificate came from
 *
 * A certificate without NAME.json is assigned to the authority that is in use when it is first read.
 */
import { X509Certificate } from "node:crypto";
import { resolve } from "@std/path";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { replaceSharedContents } from "../../_internal/disk/replace_contents.ts";
import { loadCertificates, type TlsCertificate } from "../../_internal/net/server_tls.ts";
import { pemCertificates, pemPrivateKey } from "../../_internal/pem.ts";
import { decodeText } from "../../_internal/decode_text.ts";

/** A stored certificate with its period of validity, in epoch milliseconds. */
export interface StoredCertificate {
  readonly certificate: TlsCertificate;
  readonly fromMs: number;
  readonly toMs: number;
}

export class AcmeFolder {
  readonly #path: string;
  readonly #directoryUrl: string;

  constructor(path: string, directoryUrl: string) {
    this.#path = resolve(path);
    this.#directoryUrl = directoryUrl;
  }

  /** Returns the account's key, which `create` makes on first use. */
  accountKey(create: () => string): string {
    const kept = this.#read("account.pem");
    if (kept !== undefined) return pemPrivateKey(kept) ?? kept;
    const key = create();
    this.#write("account.pem", key);
    return key;
  }

  /** Returns the certificate for the names, unless it is missing, damaged or from another authority. */
  load(names: readonly string[]): StoredCertificate | undefined {
    const name = fileNameOf(names);
    const found = parse(this.#read(`${name}.pem`));
    if (found === undefined) return undefined;
    const { leaf, ...certificate } = found;
    const known = new Set(leaf.subjectAltName?.split(", "));
    if (!names.every((each) => known.has(`DNS:${each}`))) return undefined;
    const expected = this.#originOf(leaf);
    const origin = this.#read(`${name}.json`);
    if (origin === undefined) this.#adopt(name, expected);
    else if (origin.trim() !== expected) return undefined;
    return { certificate, fromMs: Date.parse(leaf.validFrom), toMs: Date.parse(leaf.validTo) };
  }

  save(names: readonly string[], { cert, key }: TlsCertificate): void {
    const name = fileNameOf(names);
    const origin = this.#originOf(new X509Certificate(pemCertificates(cert)[0] ?? ""));
    this.#write(`${name}.pem`, cert + key);
    this.#write(`${name}.json`, origin);
  }

  #originOf({ fingerprint256: fingerprint }: X509Certificate): string {
    return JSON.stringify({ version: 1, directoryUrl: this.#directoryUrl, fingerprint });
  }

  #adopt(name: string, origin: string): void {
    try {
      this.#write(`${name}.json`, origin);
    } catch {
      // A folder that cannot be written still serves its certificate.
    }
  }

  #read(file: string): string | undefined {
    const path = `${this.#path}/${file}`;
    try {
      return decodeText(Deno.readFileSync(path), path);
    } catch (error) {
      if (error instanceof Deno.errors.NotFound) return undefined;
      throw error;
    }
  }

  #write(file: string, text: string): void {
    makePrivateFolder(this.#path);
    replaceSharedContents(`${this.#path}/${file}`, text);
  }
}

function parse(pem: string | undefined): ReturnType<typeof loadCertificates>[number] | undefined {
  try {
    return pem === undefined ? undefined : loadCertificates({ cert: pem, key: pem })[0];
  } catch {
    return undefined; // A damaged file is replaced like a missing one.
  }
}

/** Checks the names, and returns the first. */
function fileNameOf(names: readonly string[]): string {
  for (const name of names) {
    if (!/^(?:[a-z0-9](?:[a-z0-9-]*[a-z0-9])?\.)+[a-z0-9-]+$/.test(name)) {
      throw new TypeError(`Cannot get a certificate for ${JSON.stringify(name)}`);
    }
  }
  if (names[0] === undefined) throw new TypeError("A certificate needs a name");
  return names[0];
}

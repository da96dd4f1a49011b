/** Certificates for tests, made in this process: nothing needs OpenSSL. */
import { Buffer } from "node:buffer";
import { createHash, generateKeyPairSync, type KeyObject, randomBytes, sign } from "node:crypto";
import { DER, der, derIdentifier } from "../der.ts";
import type { TlsCertificate } from "../net/server_tls.ts";
import { formatPem } from "../pem.ts";
import { systemClock } from "../time.ts";

const DAY_MS = 86_400_000;
const ECDSA_WITH_SHA256 = sequence(derIdentifier("2a8648ce3d040302"));
const IDS = {
  commonName: "550403",
  subjectKey: "551d0e",
  keyUsage: "551d0f",
  altNames: "551d11",
  constraints: "551d13",
  authorityKey: "551d23",
  extendedKeyUsage: "551d25",
  serverAuth: "2b06010505070301",
};
const TAGS = { version: 0xa0, extensions: 0xa3, keyId: 0x80, dnsName: 0x82, ipAddress: 0x87 };
const TRUE = der(DER.boolean, [0xff]);

function sequence(...parts: Uint8Array[]): Uint8Array {
  return der(DER.sequence, ...parts);
}

function nameOf(commonName: string): Uint8Array {
  const text = der(DER.utf8String, Buffer.from(commonName));
  return sequence(der(DER.set, sequence(derIdentifier(IDS.commonName), text)));
}

function inDays(days: number): Uint8Array {
  const digits = new Date(systemClock.now() + days * DAY_MS).toISOString().replace(/\D/g, "");
  return der(DER.utcTime, Buffer.from(`${digits.slice(2, 14)}Z`));
}

function extension(id: string, value: Uint8Array, isCritical = false): Uint8Array {
  return sequence(derIdentifier(id), ...isCritical ? [TRUE] : [], der(DER.octetString, value));
}

function altName(host: string): Uint8Array {
  return /^[\d.]+$/.test(host)
    ? der(TAGS.ipAddress, host.split(".").map(Number))
    : der(TAGS.dnsName, Buffer.from(host));
}

function newKey(): { privateKey: KeyObject; info: Uint8Array; id: Uint8Array } {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const info = publicKey.export({ type: "spki", format: "der" });
  return { privateKey, info, id: createHash("sha1").update(info).digest() };
}

/** An authority that issues certificates for servers and clients, and revokes them. */
export class TestAuthority {
  /** Its own certificate. */
  readonly cert: string;
  readonly #key = newKey();
  readonly #name = `test authority ${randomBytes(4).toString("hex")}`;
  readonly #serials = new Map<string, Uint8Array>();

  constructor() {
    this.cert = this.#certify(this.#name, this.#key, 30, [
      extension(IDS.constraints, sequence(TRUE), true),
      // It signs certificates and revocation lists.
      extension(IDS.keyUsage, der(DER.bitString, [1, 0x06]), true),
    ]);
  }

  /** Issues a certificate for a common name, valid for some host names and IPv4 addresses. */
  issue(
    name: string,
    hosts: readonly string[] = [],
    days = 30,
    { isServerOnly = false } = {},
  ): TlsCertificate {
    const key = newKey();
    const own = [extension(IDS.constraints, sequence())];
    if (hosts.length > 0) own.push(extension(IDS.altNames, sequence(...hosts.map(altName))));
    if (isServerOnly) {
      own.push(extension(IDS.extendedKeyUsage, sequence(derIdentifier(IDS.serverAuth))));
    }
    return {
      cert: this.#certify(name, key, days, own),
      key: key.privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
    };
  }

  /** Returns a list that revokes the certificates that were issued for these common names. */
  revocationList(...names: string[]): string {
    const entries = names.map((name) => sequence(this.#serials.get(name)!, inDays(-1)));
    return this.#sign("X509 CRL", [
      der(DER.integer, [1]),
      ECDSA_WITH_SHA256,
      nameOf(this.#name),
      inDays(-1),
      inDays(30),
      ...entries.length > 0 ? [sequence(...entries)] : [],
    ]);
  }

  #certify(name: string, key: ReturnType<typeof newKey>, days: number, own: Uint8Array[]): string {
    const serial = der(DER.integer, [1], randomBytes(15));
    this.#serials.set(name, serial);
    const extensions = sequence(
      ...own,
      extension(IDS.subjectKey, der(DER.octetString, key.id)),
      extension(IDS.authorityKey, sequence(der(TAGS.keyId, this.#key.id))),
    );
    return this.#sign("CERTIFICATE", [
      der(TAGS.version, der(DER.integer, [2])),
      serial,
      ECDSA_WITH_SHA256,
      nameOf(this.#name),
      sequence(inDays(-1), inDays(days)),
      nameOf(name),
      key.info,
      der(TAGS.extensions, extensions),
    ]);
  }

  #sign(label: string, fields: Uint8Array[]): string {
    const signed = sequence(...fields);
    const signature = der(DER.bitString, [0], sign("sha256", signed, this.#key.privateKey));
    return formatPem(label, sequence(signed, ECDSA_WITH_SHA256, signature));
  }
}

/** Makes a new authority and its certificate for `localhost` and 127.0.0.1, as PEM text. */
export function makeCertificates(days = 30): { ca: string; cert: string; key: string } {
  const authority = new TestAuthority();
  return { ca: authority.cert, ...authority.issue("localhost", ["localhost", "127.0.0.1"], days) };
}

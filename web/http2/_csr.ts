/** Keys of P-256, requests for their certificates (PKCS #10, RFC 2986), and a stand-in for one. */
import { createPrivateKey, createPublicKey, generateKeyPairSync, sign } from "node:crypto";
import { DER, der, derIdentifier } from "../../_internal/der.ts";
import type { TlsCertificate } from "../../_internal/net/server_tls.ts";
import { formatPem } from "../../_internal/pem.ts";

/** The context-specific tag of the attributes. */
const ATTRIBUTES = 0xa0;
/** The same for the version of a certificate. */
const VERSION = 0xa0;
/** A name of DNS among the names of a certificate. */
const DNS_NAME = 0x82;

const EXTENSION_REQUEST = derIdentifier("2a864886f70d01090e");
const COMMON_NAME = derIdentifier("550403");
const SUBJECT_ALT_NAME = derIdentifier("551d11");
const ECDSA_WITH_SHA256 = derIdentifier("2a8648ce3d040302");

/** Makes a request for a certificate with these names, signed with a private key in PEM form. */
export function makeRequest(names: readonly string[], key: string): Uint8Array {
  const encoder = new TextEncoder();
  const publicKey = createPublicKey(key).export({ type: "spki", format: "der" });
  const all = names.map((name) => der(DNS_NAME, encoder.encode(name)));
  const extension = der(
    DER.sequence,
    SUBJECT_ALT_NAME,
    der(DER.octetString, der(DER.sequence, ...all)),
  );
  const info = der(
    DER.sequence,
    der(DER.integer, [0]),
    // The subject: names belong into the extension.
    der(DER.sequence),
    new Uint8Array(publicKey),
    der(
      ATTRIBUTES,
      der(
        DER.sequence,
        EXTENSION_REQUEST,
        der(DER.set, der(DER.sequence, extension)),
      ),
    ),
  );
  return signed(info, key);
}

/** Makes a private key in PEM form. */
export function newKey(): string {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return privateKey.export({ type: "pkcs8", format: "pem" }) as string;
}

/** Makes a certificate that no client accepts, so that a port can open before its real ones arrive. */
export function makePlaceholder(): TlsCertificate {
  const key = newKey();
  const text = (tag: number, value: string) => der(tag, new TextEncoder().encode(value));
  const commonName = der(DER.sequence, COMMON_NAME, text(DER.utf8String, "no certificate yet"));
  const name = der(DER.sequence, der(DER.set, commonName));
  const info = der(
    DER.sequence,
    der(VERSION, der(DER.integer, [2])),
    der(DER.integer, [1]),
    der(DER.sequence, ECDSA_WITH_SHA256),
    name,
    der(DER.sequence, text(DER.utcTime, "000101000000Z"), text(DER.utcTime, "491231000000Z")),
    name,
    new Uint8Array(createPublicKey(key).export({ type: "spki", format: "der" })),
  );
  return { cert: formatPem("CERTIFICATE", signed(info, key)), key };
}

function signed(info: Uint8Array, key: string): Uint8Array {
  const signature = sign("sha256", info, createPrivateKey(key));
  return der(
    DER.sequence,
    info,
    der(DER.sequence, ECDSA_WITH_SHA256),
    der(DER.bitString, [0], signature),
  );
}

import { Buffer } from "node:buffer";
import { requireBuiltIn } from "../../_internal/built_in.ts";
import { DER, type DerElement, derElements } from "../../_internal/der.ts";

/** The hash that goes with each signature algorithm (RFC 5929, section 4.1), by its object identifier. */
const CERTIFICATE_HASHES: Readonly<Record<string, string>> = {
  "2a864886f70d010104": "sha256", // MD5 with RSA: replaced by SHA-256, as SHA-1 is.
  "2a864886f70d010105": "sha256", // SHA-1 with RSA
  "2a864886f70d01010e": "sha224", // SHA-224 with RSA
  "2a864886f70d01010b": "sha256", // SHA-256 with RSA
  "2a864886f70d01010c": "sha384", // SHA-384 with RSA
  "2a864886f70d01010d": "sha512", // SHA-512 with RSA
  "2a8648ce3d0401": "sha256", // ECDSA with SHA-1
  "2a8648ce3d040301": "sha224", // ECDSA with SHA-224
  "2a8648ce3d040302": "sha256", // ECDSA with SHA-256
  "2a8648ce3d040303": "sha384", // ECDSA with SHA-384
  "2a8648ce3d040304": "sha512", // ECDSA with SHA-512
};

/**
 * The hash of a certificate that binds SCRAM to a TLS channel, or `undefined` where its signature
 * algorithm names none (Ed25519, RSA-PSS).
 */
export function certificateHash(der: Uint8Array): Uint8Array | undefined {
  const name = CERTIFICATE_HASHES[signatureAlgorithm(der) ?? ""];
  if (name === undefined) return undefined;
  return requireBuiltIn("node:crypto", "hash a certificate").createHash(name).update(der).digest();
}

/** The object identifier in hexadecimal digits; `undefined` for what is not a certificate. */
function signatureAlgorithm(der: Uint8Array): string | undefined {
  const partsOf = (element: DerElement | undefined) =>
    element?.tag === DER.sequence ? derElements(element.content) : [];
  try {
    const [, algorithm] = partsOf(derElements(der)[0]);
    const [identifier] = partsOf(algorithm);
    return identifier?.tag === DER.objectIdentifier
      ? Buffer.from(identifier.content).toString("hex")
      : undefined;
  } catch {
    return undefined;
  }
}

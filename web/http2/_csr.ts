/** Requests for certificates (PKCS #10, RFC 2986). */
import { DER, der, derIdentifier } from "../../_internal/der.ts";
import { extension, nameOf, OID, publicKeyOf, signed, TAG } from "../../_internal/x509.ts";

/** Makes a request for a certificate with these names, signed with a private key in PEM form. */
export function makeRequest(names: readonly string[], key: string): Uint8Array {
  const all = names.map((name) => der(TAG.dnsName, new TextEncoder().encode(name)));
  const extensions = der(DER.sequence, extension(OID.altNames, der(DER.sequence, ...all)));
  const request = der(DER.sequence, derIdentifier(OID.extensionRequest), der(DER.set, extensions));
  const content = der(
    DER.sequence,
    der(DER.integer, [0]),
    // The subject: names belong into the extension.
    nameOf(),
    publicKeyOf(key),
    der(TAG.attributes, request),
  );
  return signed(content, key);
}

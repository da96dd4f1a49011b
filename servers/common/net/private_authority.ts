/** A private authority and the certificates that it issues (RFC 5280). */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { DER, der, derIdentifier } from "../../../_internal/der.ts";
import { parseIp } from "../../../_internal/net/parse_ip.ts";
import {
  certify,
  extension,
  nameOf,
  newKey,
  OID,
  publicKeyOf,
  TAG,
} from "../../../_internal/x509.ts";

/** A certificate and its key, as PEM. */
export interface KeyPair {
  cert: string;
  key: string;
}

const TRUE = der(DER.boolean, [0xff]);
/** The platform's stored certificates have this name as their issuer. */
const AUTHORITY = nameOf([OID.commonName, "groundwork platform authority"]);

function idOf(key: string): Uint8Array {
  return createHash("sha1").update(publicKeyOf(key)).digest();
}

function create(name: Uint8Array, extensions: Uint8Array[], issuerKey?: string): KeyPair {
  const key = newKey();
  const issuer = { name: AUTHORITY, key: issuerKey ?? key };
  return certify({ name, key }, issuer, [
    ...extensions,
    extension(OID.keyId, der(DER.octetString, idOf(key))),
    // Strict clients, such as Python from 3.13, refuse a certificate without it.
    extension(OID.authorityKeyId, der(DER.sequence, der(TAG.keyId, idOf(issuer.key)))),
  ]);
}

export function createAuthority(): KeyPair {
  return create(AUTHORITY, [
    extension(OID.constraints, der(DER.sequence, TRUE, der(DER.integer, [0])), true),
    extension(OID.keyUsage, der(DER.bitString, [1, 0x06]), true),
  ]);
}

/** Issues a certificate. One without `hosts` is for a client only, and cannot pose as a server. */
export function issue(
  authority: KeyPair,
  { name, id, hosts }: { name: string; id: string; hosts?: readonly string[] },
): KeyPair {
  const usages = hosts ? [OID.server, OID.client] : [OID.client];
  const altNames = [...new Set(hosts)].map((host) => {
    const address = parseIp(host);
    if (address === undefined) return der(TAG.dnsName, Buffer.from(host));
    const bytes = Buffer.from(address.toString(16).padStart(32, "0"), "hex");
    return der(TAG.ipAddress, host.includes(":") ? bytes : bytes.subarray(12));
  });
  return create(nameOf([OID.unit, id], [OID.commonName, name]), [
    extension(OID.keyUsage, der(DER.bitString, [7, 0x80]), true),
    extension(OID.extendedUsage, der(DER.sequence, ...usages.map(derIdentifier))),
    ...hosts ? [extension(OID.altNames, der(DER.sequence, ...altNames))] : [],
  ], authority.key);
}

/** The cluster's authority and the certificates that it issues (RFC 5280). */
import { Buffer } from "node:buffer";
import { createHash, generateKeyPairSync, randomBytes, sign } from "node:crypto";
import { DER, der, derIdentifier } from "../../../_internal/der.ts";
import { parseIp } from "../../../_internal/net/parse_ip.ts";
import { formatPem } from "../../../_internal/pem.ts";

/** A certificate and its key, as PEM. */
export interface KeyPair {
  cert: string;
  key: string;
}

const OID = {
  ecdsaWithSha256: "2a8648ce3d040302",
  commonName: "550403",
  unit: "55040b",
  keyId: "551d0e",
  keyUsage: "551d0f",
  altNames: "551d11",
  constraints: "551d13",
  extendedUsage: "551d25",
  server: "2b06010505070301",
  client: "2b06010505070302",
} as const;
const TAG = { version: 0xa0, extensions: 0xa3, dnsName: 0x82, ipAddress: 0x87 } as const;
const TRUE = der(DER.boolean, [0xff]);
/** Nothing expires, so that neither a clock that jumps nor a forgotten renewal takes a cluster down. */
const VALIDITY = der(
  DER.sequence,
  der(DER.utcTime, Buffer.from("000101000000Z")),
  der(DER.generalizedTime, Buffer.from("99991231235959Z")),
);
const AUTHORITY = nameOf([OID.commonName, "groundwork platform authority"]);

function nameOf(...parts: [oid: string, value: string][]): Uint8Array {
  const attributes = parts.map(([oid, value]) =>
    der(DER.set, der(DER.sequence, derIdentifier(oid), der(DER.utf8String, Buffer.from(value))))
  );
  return der(DER.sequence, ...attributes);
}

function extension(oid: string, value: Uint8Array, isCritical = false): Uint8Array {
  const flag = isCritical ? [TRUE] : [];
  return der(DER.sequence, derIdentifier(oid), ...flag, der(DER.octetString, value));
}

function create(subject: Uint8Array, extensions: Uint8Array[], issuerKey?: string): KeyPair {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const key = privateKey.export({ type: "pkcs8", format: "pem" }).toString();
  const spki = publicKey.export({ type: "spki", format: "der" });
  const keyId = der(DER.octetString, createHash("sha1").update(spki).digest());
  const algorithm = der(DER.sequence, derIdentifier(OID.ecdsaWithSha256));
  const signed = der(
    DER.sequence,
    der(TAG.version, der(DER.integer, [2])),
    der(DER.integer, [1], randomBytes(15)),
    algorithm,
    AUTHORITY,
    VALIDITY,
    subject,
    spki,
    der(TAG.extensions, der(DER.sequence, ...extensions, extension(OID.keyId, keyId))),
  );
  const signature = der(DER.bitString, [0], sign("sha256", signed, issuerKey ?? key));
  return { cert: formatPem("CERTIFICATE", der(DER.sequence, signed, algorithm, signature)), key };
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

/** A self-signed certificate (RFC 5280) for `--auto-tls`: it encrypts, and proves nothing. */
import { Buffer } from "node:buffer";
import { generateKeyPairSync, randomBytes, sign } from "node:crypto";

const TAGS = {
  integer: 2,
  bits: 3,
  id: 6,
  text: 12,
  time: 24,
  sequence: 0x30,
  set: 0x31,
  version: 0xa0,
};
const ECDSA_WITH_SHA256 = Buffer.from("2a8648ce3d040302", "hex");
const ORGANIZATION = Buffer.from("55040a", "hex");

/** A DER element of less than 64 KiB. */
function der(tag: keyof typeof TAGS, ...parts: Uint8Array[]): Buffer {
  const body = Buffer.concat(parts);
  const digits = body.length < 256 ? [body.length] : [body.length >> 8, body.length & 255];
  return Buffer.from([
    TAGS[tag],
    ...(body.length < 128 ? [] : [128 + digits.length]),
    ...digits,
    ...body,
  ]);
}

/** Makes a key and its certificate, as PEM text. They last as long as the process, so they need not expire. */
export function selfSigned(): { cert: string; key: string } {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const algorithm = der("sequence", der("id", ECDSA_WITH_SHA256));
  const name = der(
    "sequence",
    der("set", der("sequence", der("id", ORGANIZATION), der("text", Buffer.from("etcd")))),
  );
  const validity = ["20000101000000Z", "99991231235959Z"].map((time) =>
    der("time", Buffer.from(time))
  );
  const signed = der(
    "sequence",
    der("version", der("integer", Uint8Array.of(2))),
    der("integer", Uint8Array.of(1), randomBytes(15)),
    algorithm,
    name,
    der("sequence", ...validity),
    name,
    publicKey.export({ type: "spki", format: "der" }),
  );
  const signature = der("bits", Uint8Array.of(0), sign("sha256", signed, privateKey));
  const lines = der("sequence", signed, algorithm, signature).toString("base64").match(/.{1,64}/g)!;
  return {
    cert: `-----BEGIN CERTIFICATE-----\n${lines.join("\n")}\n-----END CERTIFICATE-----\n`,
    key: privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
  };
}

/**
 * Secrets in etcd: base64 of a 12-byte nonce, the AES-256-GCM ciphertext and its 16-byte tag. The nonce is an HMAC of
 * the name and the value, so an unchanged secret keeps its release's digest, which tells nothing without the key.
 */
import { Buffer } from "node:buffer";
import { createCipheriv, createDecipheriv, createHmac } from "node:crypto";
import type { SealedSecret } from "./control/state.ts";
import type { Secret } from "./spec.ts";

const NONCE_BYTES = 12, TAG_BYTES = 16;

function derive(key: Uint8Array, purpose: string): Uint8Array {
  return createHmac("sha256", key).update(purpose).digest();
}

export function seal(key: Uint8Array, { value, ...place }: Secret): SealedSecret {
  const nonce = createHmac("sha256", derive(key, "nonce")).update(`${place.name}\0`).update(value)
    .digest()
    .subarray(0, NONCE_BYTES);
  const cipher = createCipheriv("aes-256-gcm", derive(key, "secret"), nonce);
  const sealed = Buffer.concat([nonce, cipher.update(value), cipher.final(), cipher.getAuthTag()]);
  return { ...place, sealed: sealed.toString("base64") };
}

export function unseal(key: Uint8Array, { sealed, ...place }: SealedSecret): Secret {
  const bytes = Buffer.from(sealed, "base64");
  const cipher = createDecipheriv(
    "aes-256-gcm",
    derive(key, "secret"),
    bytes.subarray(0, NONCE_BYTES),
  );
  cipher.setAuthTag(bytes.subarray(-TAG_BYTES));
  return {
    ...place,
    value: Buffer.concat([cipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES)), cipher.final()]),
  };
}

/** Encrypted values in etcd: base64 of a 12-byte nonce, the AES-256-GCM ciphertext and its 16-byte tag. */
import { Buffer } from "node:buffer";
import { createCipheriv, createDecipheriv, createHmac } from "node:crypto";

export const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** Derives the key for one purpose from the cluster's. */
export function deriveKey(key: Uint8Array, purpose: string): Uint8Array {
  return createHmac("sha256", key).update(purpose).digest();
}

/** Encrypts a value. `context` is the associated data, without which it does not open. */
export function encrypt(
  key: Uint8Array,
  nonce: Uint8Array,
  value: Uint8Array,
  context = "",
): string {
  const cipher = createCipheriv("aes-256-gcm", key, nonce).setAAD(Buffer.from(context));
  return Buffer.concat([nonce, cipher.update(value), cipher.final(), cipher.getAuthTag()]).toString(
    "base64",
  );
}

/** Decrypts a value. Throws if it was changed, or has another key or context. */
export function decrypt(key: Uint8Array, sealed: string, context = ""): Buffer {
  const bytes = Buffer.from(sealed, "base64");
  const cipher = createDecipheriv("aes-256-gcm", key, bytes.subarray(0, NONCE_BYTES));
  cipher.setAAD(Buffer.from(context)).setAuthTag(bytes.subarray(-TAG_BYTES));
  return Buffer.concat([cipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES)), cipher.final()]);
}

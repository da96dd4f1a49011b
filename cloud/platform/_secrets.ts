/**
 * Applications' secrets. The nonce is an HMAC of the name and the value, so an unchanged secret keeps its release's
 * digest, which tells nothing without the key.
 */
import { createHmac } from "node:crypto";
import type { SealedSecret } from "./control/state.ts";
import { decrypt, deriveKey, encrypt, NONCE_BYTES } from "./sealing.ts";
import type { Secret } from "./spec.ts";

export function seal(key: Uint8Array, { value, ...place }: Secret): SealedSecret {
  const hash = createHmac("sha256", deriveKey(key, "nonce")).update(`${place.name}\0`).update(
    value,
  );
  const nonce = hash.digest().subarray(0, NONCE_BYTES);
  return { ...place, sealed: encrypt(deriveKey(key, "secret"), nonce, value) };
}

export function unseal(key: Uint8Array, { sealed, ...place }: SealedSecret): Secret {
  return { ...place, value: decrypt(deriveKey(key, "secret"), sealed) };
}

/** A comparison whose duration tells nothing about the bytes. */
import { builtIn } from "../built_in.ts";

let loadedCrypto: typeof import("node:crypto") | undefined;

/** Returns `node:crypto`, if the runtime has it. */
export function nodeCrypto(): typeof loadedCrypto {
  return loadedCrypto ??= builtIn("node:crypto");
}

/** Compares digests, signatures or proofs in a time that depends on their lengths alone. */
export function isSameDigest(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  const native = nodeCrypto();
  if (native !== undefined) return native.timingSafeEqual(a, b);

  let difference = 0;
  for (let i = 0; i < a.length; i++) difference |= a[i]! ^ b[i]!;
  return difference === 0;
}

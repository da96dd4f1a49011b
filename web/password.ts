/**
 * Password hashes for logins, by scrypt (RFC 7914). A hash is a PHC string, as Python's passlib writes
 * it: `$scrypt$ln=15,r=8,p=3$`, the salt, `$` and the digest, both in Base64 without padding.
 *
 * @example
 * ```ts
 * import { hashPassword, verifyPassword } from "@groundwork/std/web/password";
 * import { assertEquals } from "@std/assert";
 *
 * const hash = await hashPassword("correct horse", { cost: 10 });
 * assertEquals(await verifyPassword("correct horse", hash), true);
 * ```
 *
 * @module
 */
import { bcrypt } from "../_internal/bcrypt.ts";
import { requireBuiltIn } from "../_internal/built_in.ts";
import { isSameDigest, isSameSecret } from "../_internal/net/secret.ts";
import { checkOptions, checkValue, integer } from "../_internal/options.ts";
import { BCRYPT, SCRYPT } from "./_password_hashes.ts";

/** Options of {@linkcode hashPassword}. */
export interface PasswordOptions {
  /** From 1 to 18. Each step doubles the time and the memory, which is 32 MiB at 15. @default {15} */
  cost?: number;
}

const DEFAULT_COST = 15;
const BLOCK_SIZE = 8;
const PASSES = 3;
const SALT_BYTES = 16;
const DIGEST_BYTES = 32;
const MAX_MEMORY_BYTES = 2 ** 29;

/** Runs in the thread pool. The same password arrives composed or not, depending on the keyboard. */
function derive(
  password: string,
  salt: Uint8Array,
  bytes: number,
  costs: number[],
): Promise<Uint8Array> {
  const { scrypt } = requireBuiltIn("node:crypto", "hash a password");
  const [cost, r, p] = costs as [number, number, number];
  const options = { N: 2 ** cost, r, p, maxmem: MAX_MEMORY_BYTES };
  return new Promise((resolve, reject) => {
    const done = (error: Error | null, digest: Uint8Array) =>
      error ? reject(error) : resolve(digest);
    scrypt(password.normalize("NFC"), salt, bytes, options, done);
  });
}

/**
 * Hashes a password with a random salt, without blocking the event loop.
 *
 * @throws {TypeError} If the password is not a string.
 * @throws {RangeError} If the cost is out of range.
 */
export async function hashPassword(
  password: string,
  options: PasswordOptions = {},
): Promise<string> {
  checkValue("hashPassword()", "password", password, "string");
  const { cost = DEFAULT_COST } = checkOptions("hashPassword()", options, { cost: integer(1, 18) });
  const salt = crypto.getRandomValues(new Uint8Array(SALT_BYTES));
  const digest = await derive(password, salt, DIGEST_BYTES, [cost, BLOCK_SIZE, PASSES]);
  const parts = [salt, digest].map((bytes) =>
    globalThis.Buffer.from(bytes).toString("base64").replaceAll("=", "")
  );
  return `$scrypt$ln=${cost},r=${BLOCK_SIZE},p=${PASSES}$${parts.join("$")}`;
}

/**
 * Tells whether a password is that of a hash by {@linkcode hashPassword} or by bcrypt. Without a hash,
 * for a user who does not exist, it takes the time of the default cost and returns `false`.
 *
 * @throws {TypeError} If the password is not a string, or the hash has another format.
 */
export async function verifyPassword(
  password: string,
  hash: string | null | undefined,
): Promise<boolean> {
  checkValue("verifyPassword()", "password", password, "string");
  if (hash === undefined || hash === null) return await hashPassword(password).then(() => false);
  if (BCRYPT.test(hash)) return isSameSecret(await bcrypt(password, hash), hash);
  const match = SCRYPT.exec(hash);
  if (match === null) {
    throw new TypeError("Cannot verify a password: the second argument is not a known hash");
  }
  const salt = globalThis.Buffer.from(match[4]!, "base64");
  const digest = globalThis.Buffer.from(match[5]!, "base64");
  const costs = match.slice(1, 4).map(Number);
  return isSameDigest(await derive(password, salt, digest.length, costs), digest);
}

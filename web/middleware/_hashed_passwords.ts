/** The users of `basicAuth()` whose passwords are given as hashes. */
import { digestOf, isSameDigest } from "../../_internal/net/secret.ts";
import { BCRYPT, SCRYPT } from "../_password_hashes.ts";
import { HttpError } from "../http_error.ts";

/** Taken for a password, such a hash would let in anyone who has seen it. */
const ANY_HASH = /^(?:\$(?:\d[a-z]?|apr1|y|argon2\w+|scrypt)\$|\{S?SHA\})/;
/** Any stranger's request costs one hash. */
const MAX_BCRYPT_COST = 16;
/** Each takes a tenth of a second of CPU time or so. */
const MAX_HASHES_AT_ONCE = 16;

export class HashedPasswords {
  readonly #hashes = new Map<string, string>();
  /** The digests of the passwords that have matched, since a browser sends one with each request. */
  readonly #known = new Map<string, Uint8Array>();
  #hashing = 0;

  /**
   * Takes a user's secret if it is a hash, and tells whether it is.
   *
   * @throws {TypeError} For a hash that cannot be verified.
   */
  add(user: string, secret: string): boolean {
    if (!ANY_HASH.test(secret)) return false;

    const isBcrypt = Number(BCRYPT.exec(secret)?.groups?.cost) <= MAX_BCRYPT_COST;
    if (!isBcrypt && !SCRYPT.test(secret)) {
      throw new TypeError(
        `Cannot use basicAuth for ${JSON.stringify(user)}: a hash must be bcrypt with a cost ` +
          `up to ${MAX_BCRYPT_COST}, or come from hashPassword()`,
      );
    }
    this.#hashes.set(user, secret);
    return true;
  }

  /** @throws {HttpError} 503 while too many passwords are being hashed. */
  async verify(user: string, password: string): Promise<boolean> {
    const userHash = this.#hashes.get(user);
    // An unknown name takes as long as a wrong password.
    const hash = userHash ?? this.#hashes.values().next().value;
    if (hash === undefined) return false;

    const given = digestOf(password);
    const known = this.#known.get(user);
    if (isSameDigest(known ?? given, given) && known !== undefined) return true;

    if (!await this.#matches(password, hash) || userHash === undefined) return false;
    this.#known.set(user, given);
    return true;
  }

  async #matches(password: string, hash: string): Promise<boolean> {
    if (this.#hashing >= MAX_HASHES_AT_ONCE) {
      throw new HttpError(503, undefined, { headers: { "retry-after": "1" } });
    }
    this.#hashing++;
    try {
      // Plain passwords do not need its code.
      const { verifyPassword } = await import("../password.ts");
      return await verifyPassword(password, hash);
    } finally {
      this.#hashing--;
    }
  }
}

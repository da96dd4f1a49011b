/** etcd's passwords are hashed with bcrypt, so users move in and out with a backup. */
import { isSameSecret } from "../../_internal/net/secret.ts";
import { bcrypt, bcryptSalt } from "../../_internal/bcrypt.ts";

/** Hashes the first 72 bytes of a password, in 2^cost rounds. */
export function hashPassword(password: string, cost: number): Promise<string> {
  return bcrypt(password, bcryptSalt(cost));
}

/** Whether a password has a hash; false for anything that is not a hash. */
export async function verifyPassword(password: string, hash: string): Promise<boolean> {
  const actual = await bcrypt(password, hash);
  return actual !== "" && isSameSecret(actual, hash);
}

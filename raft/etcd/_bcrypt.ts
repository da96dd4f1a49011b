/** etcd's passwords are hashed with bcrypt, so users move in and out with a backup. */
import { isSameSecret } from "../../_internal/net/secret.ts";
import { immediate } from "../../_internal/time.ts";
import { bcryptSalt, bcryptSteps } from "../../_internal/bcrypt.ts";

/** Heartbeats go out between the steps. */
async function digest(password: string, salt: string): Promise<string> {
  for (const steps = bcryptSteps(password, salt);; await new Promise<void>(immediate)) {
    const { done, value } = steps.next();
    if (done) return value ?? "";
  }
}

/** Hashes the first 72 bytes of a password, in 2^cost rounds. */
export function hashPassword(password: string, cost: number): Promise<string> {
  return digest(password, bcryptSalt(cost));
}

/** Whether a password has a hash; false for anything that is not a hash. */
export async function verifyPassword(password: string, hash: string): Promise<boolean> {
  const actual = await digest(password, hash);
  return actual !== "" && isSameSecret(actual, hash);
}

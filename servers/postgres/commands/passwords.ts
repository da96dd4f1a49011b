// The stored forms of passwords (PostgreSQL 15, section 53.8; RFC 5803).
import type { Buffer } from "node:buffer";
import { createHash, createHmac, pbkdf2Sync, randomBytes } from "node:crypto";
import { preparePassword } from "../../../orm/internal.ts";

export const ITERATIONS = 4096;
const STORED_FORM = /^(?:md5[\da-f]{32}|SCRAM-SHA-256\$\d{1,7}:[\w+/=]+\$[\w+/]{43}=:[\w+/]{43}=)$/;

export function scramSecret(
  password: string,
  salt: Buffer = randomBytes(16),
  iterations = ITERATIONS,
): string {
  const salted = pbkdf2Sync(preparePassword(password), salt, iterations, 32, "sha256");
  const key = (name: string) => createHmac("sha256", salted).update(name).digest();
  const stored = createHash("sha256").update(key("Client Key")).digest("base64");
  return `SCRAM-SHA-256$${iterations}:${salt.toString("base64")}$${stored}:${
    key("Server Key").toString("base64")
  }`;
}

/** A password that is already in a stored form stays as it is. */
export function storedPassword(password: string, role: string, method: string): string {
  if (STORED_FORM.test(password)) return password;
  return method === "md5"
    ? `md5${createHash("md5").update(password + role).digest("hex")}`
    : scramSecret(password);
}

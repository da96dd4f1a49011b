/**
 * A token is `<kind>.<fingerprint>.<secret>`. The fingerprint is the SHA-256 of the authority's certificate, so whoever
 * has a token can verify a node before sending it the secret. Both parts are Base64 for URLs.
 */
import { createHash, randomBytes } from "node:crypto";
import { readPem } from "../../../_internal/pem.ts";
import { PlatformError } from "../platform_error.ts";

type Kind = "admin" | "join";

/** Returns the fingerprint of a text's first certificate. */
export function fingerprintOf(cert: string): string {
  return createHash("sha256").update(readPem(cert)[0]?.bytes ?? "").digest("base64url");
}

export function createToken(kind: Kind, authority: string): string {
  return `${kind}.${fingerprintOf(authority)}.${randomBytes(32).toString("base64url")}`;
}

/** Returns the fingerprint in a token, which must be of the given kind. */
export function fingerprintIn(token: string, kind: Kind): string {
  const [, found, fingerprint] = /^(admin|join)\.([\w-]{43})\.[\w-]{43}$/.exec(token) ?? [];
  if (found === kind) return fingerprint!;
  const problem = found ? `it is the ${found} token` : "it is empty, cut off or not a token";
  throw new PlatformError(
    "unauthorized",
    `Cannot use the token: ${problem}. "token${
      kind === "join" ? " --join" : ""
    }" on a node prints the ${kind} token`,
  );
}

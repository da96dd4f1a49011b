/** Notices a secret that is compared as it is written, but was plainly meant as something else. */
import { warnOnce } from "../warn_once.ts";

const LOOKALIKES: readonly (readonly [kind: string, pattern: RegExp])[] = [
  // crypt(3), as `htpasswd`, `mkpasswd` and `caddy hash-password` write it.
  ["a hash", /^\$(?:\d[a-z]?|apr1|g?y|argon2\w+|scrypt|pbkdf2[\w-]*)\$.{20,}/],
  // bcrypt in Base64, as Caddy wrote it before version 2.6.
  ["a hash", /^JDJ[hi5]JD[\w+/]{74}$/],
  // nginx's password files, and LDAP.
  ["a hash", /^\{(?:S?SHA\d*|S?MD5|CRYPT|PBKDF2[\w-]*)\}./i],
  ["an entry of nginx's password file", /^\{PLAIN\}./],
  // Digests with their algorithm, and fingerprints of SSH keys.
  ["a hash", /^(?:sha-?\d+|md5|blake\w+)[:=][\w+/:=-]{22,}$/i],
  // PostgreSQL's verifiers, and Redis's rule for a hashed password.
  ["a hash", /^(?:SCRAM-SHA-256\$\d+:|md5[\da-f]{32}$|#[\da-f]{64}$)/],
  ["a line of a password file", /^[^:\s]+:(?:\$(?:\d[a-z]?|apr1)\$|\{S?SHA\}).{20,}/],
  // Caddy's placeholders, and a shell's variable that was not expanded.
  ["a variable", /^(?:\{(?:env\.|file\.|\$)[^{}]+\}|\$\{\w+(?::?-[^{}]*)?\}|\$[A-Z]+_[A-Z\d_]+)$/],
];

/**
 * Warns if a secret looks like a hash or a variable: whoever can read the setting could log in with
 * its text, and the intended password would not work.
 *
 * @param setting Names the secret in the warning, which never shows its value.
 */
export function warnOfLiteralSecret(setting: string, secret: unknown): void {
  if (typeof secret !== "string") return;
  const [kind] = LOOKALIKES.find(([, pattern]) => pattern.test(secret)) ?? [];
  if (kind === undefined) return;

  warnOnce("GROUNDWORK_LITERAL_SECRET")(
    `${setting} looks like ${kind}, but this very text is the secret that lets a client in.`,
  );
}

/** Checks the options of a server that hold a secret, or a table of names and secrets. */
export function warnOfLiteralSecrets(owner: string, options: Record<string, unknown>): void {
  for (const [name, value] of Object.entries(options)) {
    warnOfLiteralSecret(`"${name}" of ${owner}`, value);
    if (typeof value !== "object" || value === null) continue;
    for (const [user, secret] of Object.entries(value)) {
      warnOfLiteralSecret(`"${name}.${user}" of ${owner}`, secret);
    }
  }
}

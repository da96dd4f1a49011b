/** Refuses a secret that would be compared as it is written, but was plainly meant as something else. */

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
];

const VARIABLES: readonly RegExp[] = [
  // Caddy's placeholders.
  /^\{(?:env\.|file\.|\$)[^{}]+\}$/,
  // A shell's and Compose's variables, with or without a default.
  /^\$(?:\{\w+(?::?[-?+=][^{}]*)?\}|[A-Z]+_[A-Z\d_]+|PASSWORD|SECRET|TOKEN)$/,
  // Kubernetes and Windows.
  /^(?:\$\([A-Z][A-Z\d_]+\)|%[A-Z]+_[A-Z\d_]+%)$/,
  // Templates, as of Helm, Ansible and GitHub Actions.
  /^\$?\{\{[^{}]+\}\}$/,
];

/**
 * Refuses a secret that is the name of a variable, which anyone can guess.
 *
 * @param setting Names the secret in the error, which never shows its value.
 * @throws {TypeError} If it looks like one.
 */
export function refuseUnexpanded(setting: string, secret: unknown): void {
  if (typeof secret !== "string" || !VARIABLES.some((pattern) => pattern.test(secret))) return;
  throw new TypeError(
    `Cannot use ${setting}: it looks like a variable that was not expanded. Give its value`,
  );
}

/**
 * Refuses a secret that looks like a hash or a variable: anyone who can read the setting could log
 * in with its text, and the intended password would not work.
 *
 * @param setting Names the secret in the error, which never shows its value.
 * @throws {TypeError} If it looks like either.
 */
export function refuseLiteralSecret(setting: string, secret: unknown): void {
  if (typeof secret !== "string") return;
  refuseUnexpanded(setting, secret);

  const [kind] = LOOKALIKES.find(([, pattern]) => pattern.test(secret)) ?? [];
  if (kind === undefined) return;
  throw new TypeError(
    `Cannot use ${setting}: it looks like ${kind}, which cannot be verified here. ` +
      "Give the secret itself, or change a secret that has this form",
  );
}

/** Checks the options of a server that hold a secret, or a table of names and secrets. */
export function refuseLiteralSecrets(owner: string, options: Record<string, unknown>): void {
  for (const [name, value] of Object.entries(options)) {
    refuseLiteralSecret(`"${name}" of ${owner}`, value);
    if (typeof value !== "object" || value === null) continue;
    for (const [user, secret] of Object.entries(value)) {
      refuseLiteralSecret(`"${name}.${user}" of ${owner}`, secret);
    }
  }
}

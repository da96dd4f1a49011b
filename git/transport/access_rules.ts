/**
 * Read and write permissions for the repositories of a host.
 *
 * @module
 */
import { refuseLiteralSecret } from "../../_internal/net/literal_secret.ts";
import { digestOf, isSameDigest, readAuthorization } from "../../_internal/net/secret.ts";
import { encodeText, fromHex } from "../_bytes.ts";
import { splitWords, withoutComment } from "../system/program.ts";
import { GitError } from "../errors.ts";
import { matchesGlob } from "../text/glob.ts";
import type { HostAccess } from "./host.ts";

interface Rule {
  name: string;
  digest: string | undefined;
  write: boolean;
  patterns: string[];
}

/** The user and the secret, in which `#` is an ordinary character. */
const LOGIN_WORDS = 2;

const DIGEST = /^sha256:(?<hex>[0-9a-f]{64})$/i;
/** An exclusion, a parameter, a regular expression or a URL's path, none of which a glob has. */
const FOREIGN_PATTERN = /^[!^~/-]|(?:^|\/):|\$$|[{(|]/;
/** Brackets match one byte, so a longer character in them would let others in. */
const WIDE_BRACKET = /\[[^\]]*\P{ASCII}/u;

/** The user of each request that the rules have seen; `undefined` if they know none. */
const authenticated = new WeakMap<Request, string | undefined>();

function credentialOf(request: Request): { name?: string; secret: string } | undefined {
  const given = readAuthorization(request.headers.get("authorization"));
  if (given?.scheme === "basic") return { name: given.username, secret: given.secret };
  return given?.scheme === "bearer" ? { secret: given.secret } : undefined;
}

/** The user behind a request: the one whom the rules recognised, else the one it names. */
export function userOf(request: Request): string {
  const user = authenticated.has(request)
    ? authenticated.get(request)
    : credentialOf(request)?.name;
  return user ?? "anonymous";
}

/** The user whom the rules recognised, which a client cannot choose. */
export function verifiedUserOf(request: Request): string | undefined {
  return authenticated.get(request);
}

function parseRule(line: string, at: number): Rule[] {
  if (/^\s*(#|$)/.test(line)) return [];
  const [name = "", secret = "", access, ...patterns] = splitWords(
    withoutComment(line, LOGIN_WORDS),
  );
  const hex = DIGEST.exec(secret)?.groups?.["hex"]?.toLowerCase();
  if (
    (access !== "read" && access !== "write") || patterns.length === 0 || secret === "" ||
    (name === "*") !== (secret === "-") || (secret.startsWith("sha256:") && hex === undefined)
  ) {
    throw new GitError(
      "invalid",
      `line ${
        at + 1
      } of the access rules is not "<user> <secret> read|write <repository>..." or "* - read|write <repository>..."`,
    );
  }

  const place = `line ${at + 1} of the access rules`;
  if (hex === undefined) refuseLiteralSecret(`the secret in ${place}`, secret);
  const foreign = patterns.find((text) => FOREIGN_PATTERN.test(text) || WIDE_BRACKET.test(text));
  if (foreign !== undefined) {
    throw new GitError(
      "invalid",
      `"${foreign}" in ${place} is not a glob of repository names, which has only *, ? and ` +
        "[...] of ASCII characters. No rule can exclude a repository: list those that it grants.",
    );
  }
  return [{
    name,
    digest: name === "*" ? undefined : hex ?? digestOf(secret).toHex(),
    write: access === "write",
    patterns: patterns.map(encodeText),
  }];
}

/**
 * Makes the `authorize` of a host from lines of `<user> <secret> read|write <repository>...`.
 *
 * A secret is the user's password or a bearer token, as it is or as `sha256:<hex>`. `* -` stands for
 * everybody. Repositories are glob patterns in which `*` also matches slashes; `.git` may be left
 * out. A `#` begins a comment at the start of a line, or unquoted among the repositories.
 *
 * @throws {GitError} With the code `invalid` for any other line, and for a pattern that is not a
 * glob, such as `!secret`.
 * @throws {TypeError} For a secret that looks like another kind of hash.
 *
 * @example
 * ```ts
 * import { accessRules, createGitHost } from "@groundwork/std/git/host";
 *
 * createGitHost({ root: "/srv/git", authorize: accessRules("ci t0ken write *\n* - read public/*") });
 * ```
 *
 * @category Hosting
 */
export function accessRules(text: string): (access: HostAccess) => boolean | "challenge" {
  // floor-ignore: a caller may have read the string with its mark
  const rules = text.replace(/^\ufeff/, "").split(/\r\n?|\n/).flatMap(parseRule);
  return ({ repository, write, request }) => {
    const credential = credentialOf(request);
    const digest = digestOf(credential?.secret ?? "");
    const own = rules.filter((rule) =>
      credential && rule.digest && isSameDigest(fromHex(rule.digest), digest) &&
      (credential.name ?? rule.name) === rule.name
    );
    authenticated.set(request, own[0]?.name);
    const path = encodeText(repository);
    const grants = (rule: Rule) =>
      (rule.write || !write) &&
      rule.patterns.some((pattern) =>
        matchesGlob(pattern, path) || matchesGlob(`${pattern}.git`, path)
      );
    if (rules.some((rule) => (rule.name === "*" || own.includes(rule)) && grants(rule))) {
      return true;
    }
    return own.length === 0 && "challenge";
  };
}

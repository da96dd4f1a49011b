/**
 * The identity on a commit: from the environment, configuration, then the account.
 *
 * @module
 */
import { type ByteString, encodeText } from "./_bytes.ts";
import { readTextIfAny } from "./_files.ts";
import { isPermitted, userId } from "./_process.ts";
import type { Config } from "./config.ts";
import { currentTime, localZone, parseDate } from "./date.ts";
import { GitError } from "./errors.ts";

/** Environment variables as byte strings. */
export interface Environment {
  /** The value, or `undefined`. */
  get(name: string): ByteString | undefined;
}

/** The name or the address of the user is not known. */
export class UnknownIdentityError extends GitError {
  /** `problem` says what is missing. */
  constructor(problem: ByteString) {
    super(
      "invalid",
      `${problem}\nPlease tell me who you are. Every commit records a name and an address:\n` +
        '  git config --global user.name "Ada Lovelace"\n' +
        "  git config --global user.email ada@example.com",
    );
  }
}

/** Drops what may not be in a name or address: angle brackets, line feeds, crud at the ends. */
export function cleanIdent(text: ByteString): ByteString {
  // deno-lint-ignore no-control-regex
  return text.replace(/^[\x00-\x20.,:;<>"\\']+|[\x00-\x20.,:;<>"\\']+$/g, "").replace(
    /[<>\n]/g,
    "",
  );
}

function account(environment: Environment): { name: ByteString; user: ByteString } {
  const uid = userId();
  let text: string | undefined;
  try {
    text = readTextIfAny("/etc/passwd");
  } catch { /* Not readable. */ }
  for (const line of (text ?? "").split("\n")) {
    const fields = line.split(":");
    if (Number(fields[2]) === uid && fields.length > 4) {
      const user = fields[0]!;
      const gecos = fields[4]!.split(",")[0]!;
      return { user, name: gecos.replaceAll("&", user.charAt(0).toUpperCase() + user.slice(1)) };
    }
  }
  const user = environment.get("USER") ?? environment.get("LOGNAME") ?? "";
  return { user, name: user };
}

/** Options of {@linkcode identity}. */
export interface IdentityOptions {
  /** Fail rather than guess. */
  strict?: boolean;
  /** Seconds since 1970 to use when the environment gives no date. */
  now?: number;
  /** A date that replaces the environment's. */
  date?: ByteString | undefined;
  /** A name that replaces the environment's. */
  name?: ByteString | undefined;
  /** An address that replaces the environment's. */
  email?: ByteString | undefined;
}

/** `Name <mail> seconds zone` for the author or committer. Throws `GitError` ("invalid"). */
export function identity(
  role: "author" | "committer",
  config: Config,
  environment: Environment,
  options: IdentityOptions = {},
): ByteString {
  const prefix = role === "author" ? "GIT_AUTHOR" : "GIT_COMMITTER";
  let name = options.name ?? environment.get(`${prefix}_NAME`);
  let email = options.email ?? environment.get(`${prefix}_EMAIL`);
  const configOnly = config.bool("user.useconfigonly", false);
  name ??= config.get(`${role}.name`) ?? config.get("user.name");
  email ??= config.get(`${role}.email`) ?? config.get("user.email") ?? environment.get("EMAIL");
  if (name === undefined) {
    if (options.strict !== false && configOnly) {
      throw new UnknownIdentityError(
        "user.name is not set, and user.useConfigOnly forbids guessing it",
      );
    }
    name = account(environment).name;
  }
  if (email === undefined || email === "") {
    if (options.strict !== false && configOnly && email === undefined) {
      throw new UnknownIdentityError(
        "user.email is not set, and user.useConfigOnly forbids guessing it",
      );
    }
    if (email === undefined) {
      const { user } = account(environment);
      const host = isPermitted({ name: "sys", kind: "hostname" })
        ? encodeText(Deno.hostname())
        : "localhost";
      email = `${user}@${host.includes(".") ? host : `${host}.(none)`}`;
      if (options.strict !== false && email.endsWith(".(none)")) {
        throw new UnknownIdentityError(
          `user.email is not set, and the guess '${email}' is not a full address`,
        );
      }
    }
  }
  const cleanName = cleanIdent(name);
  const cleanEmail = cleanIdent(email);
  if (options.strict !== false && cleanName === "") {
    if (name === "") {
      throw new UnknownIdentityError(`The name for <${cleanEmail}> is empty`);
    }
    throw new GitError("invalid", `The name '${name}' has only punctuation and spaces`);
  }
  const dateText = options.date ?? environment.get(`${prefix}_DATE`);
  const now = options.now ?? currentTime(environment);
  let date = `${now} ${localZone(now)}`;
  if (dateText !== undefined && dateText !== "") {
    const parsed = parseDate(dateText, now);
    if (parsed === undefined) throw new GitError("invalid", `Cannot read '${dateText}' as a date`);
    date = `${parsed.time} ${parsed.zone}`;
  }
  return `${cleanName} <${cleanEmail}> ${date}`;
}

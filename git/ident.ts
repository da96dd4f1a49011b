/**
 * The identity on a commit: from the environment, configuration, then the account.
 *
 * @module
 */
import { isPermitted } from "../_internal/permissions.ts";
import { type ByteString, encodeText } from "./_bytes.ts";
import { isOutOfReach, readTextIfAny } from "./_files.ts";
import { userId } from "./_process.ts";
import type { Config } from "./config.ts";
import { currentTime, localZone, parseDate } from "./text/date.ts";
import { GitError } from "./errors.ts";

/**
 * Environment variables as byte strings.
 *
 * @category Repositories
 */
export interface Environment {
  /** The value, or `undefined`. */
  get(name: string): ByteString | undefined;
}

const WITHOUT_HOME = "\nYour global settings are read only with --allow-env=HOME.";

/** The name or the address of the user is not known. */
export class UnknownIdentityError extends GitError {
  /** `problem` says what is missing. */
  constructor(problem: ByteString) {
    super(
      "invalid",
      `${problem}\nPlease tell me who you are. Every commit records a name and an address:\n` +
        '  git config --global user.name "Ada Lovelace"\n' +
        "  git config --global user.email ada@example.com" +
        (isPermitted({ name: "env", variable: "HOME" }) ? "" : WITHOUT_HOME),
    );
  }
}

/** Drops angle brackets and line feeds from a name or address, and punctuation from its ends. */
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
    text = isOutOfReach("/etc/passwd") ? undefined : readTextIfAny("/etc/passwd");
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

/** The two parts of an identity. */
const PARTS = ["name", "email"] as const;
type Part = typeof PARTS[number];

/** Stands for the domain of a host that has none. */
const NO_DOMAIN = ".(none)";

function guessedPerson(environment: Environment): Record<Part, ByteString> {
  const { name, user } = account(environment);
  const host = isPermitted({ name: "sys", kind: "hostname" })
    ? encodeText(Deno.hostname())
    : "localhost";
  return { name, email: `${user}@${host}${host.includes(".") ? "" : NO_DOMAIN}` };
}

/**
 * Fails unless a person may be recorded in a commit. `guessed` are the parts that nobody stated.
 */
function requireCredible(
  person: Record<Part, ByteString>,
  guessed: readonly Part[],
  config: Config,
): void {
  const { name, email } = person;
  if (name !== "" && cleanIdent(name) === "") {
    throw new GitError("invalid", `The name '${name}' has only punctuation and spaces`);
  }

  const forbidden = config.bool("user.useconfigonly") ? guessed : [];
  const gaps = {
    name: name === "" && `The name for <${cleanIdent(email)}> is empty`,
    email: guessed.includes("email") && email.endsWith(NO_DOMAIN) &&
      `user.email is not set, and the guess '${email}' is not a full address`,
  };
  for (const part of forbidden) {
    gaps[part] = `user.${part} is not set, and user.useConfigOnly forbids guessing it`;
  }

  const report = Object.values(gaps).filter(Boolean).join("\n");
  if (report !== "") throw new UnknownIdentityError(report);
}

/** `seconds zone` for a date, or else for the present. */
function timestamp(date: ByteString | undefined, now: number): ByteString {
  const moment = date ? parseDate(date, now) : { time: now, zone: localZone(now) };
  if (moment === undefined) throw new GitError("invalid", `Cannot read '${date}' as a date`);
  return `${moment.time} ${moment.zone}`;
}

/** A program's `Name <mail> seconds zone` as bytes. Without the last two, it is dated now. */
export function datedIdentity(text: string): ByteString {
  return encodeText(text.endsWith(">") ? `${text} ${timestamp(undefined, currentTime())}` : text);
}

/** `Name <mail> seconds zone` for the author or committer. Throws `GitError` ("invalid"). */
export function identity(
  role: "author" | "committer",
  config: Config,
  environment: Environment,
  options: IdentityOptions = {},
): ByteString {
  const given = (part: Part | "date") =>
    options[part] ?? environment.get(`GIT_${role}_${part}`.toUpperCase());
  const lookUp = (part: Part) =>
    given(part) ?? config.get(`${role}.${part}`) ?? config.get(`user.${part}`);
  const stated = { name: lookUp("name"), email: lookUp("email") ?? environment.get("EMAIL") };
  const when = timestamp(given("date"), options.now ?? currentTime(environment));

  const guessed = PARTS.filter((part) => stated[part] === undefined);
  const person = guessed.length > 0 ? guessedPerson(environment) : { name: "", email: "" };
  for (const part of PARTS) person[part] = stated[part] ?? person[part];

  if (options.strict !== false) requireCredible(person, guessed, config);
  return `${cleanIdent(person.name)} <${cleanIdent(person.email)}> ${when}`;
}

/** The flags that create a database or a role which the tests expect, or give a server their password. */
import type { Login, ServerNote } from "../drivers/refusals.ts";
import { type DeclaredSettings, isTrusting } from "../services/postgres/declared_names.ts";
import {
  DEFAULT_NAME,
  loginOf,
  POSTGRES,
  type PostgresSettings,
} from "../services/postgres/definition.ts";
import { lineOf } from "./_advice.ts";
import type { Wanted } from "./_wanted.ts";

const REDIS_USER = "default";

/** Returns the logins that have failed for their database or their role, unless that has been created later. */
function failuresOf(
  notes: readonly ServerNote[],
  type: "unknownDatabase" | "refusedRole",
): Login[] {
  const part = type === "unknownDatabase" ? "database" : "user";
  const logins = notes.filter((note) => "user" in note);
  const admitted = logins.filter(({ type }) => type === "admitted");
  return logins.filter((login) =>
    login.type === type && !admitted.some((other) => other[part] === login[part])
  );
}

type Settings = PostgresSettings & DeclaredSettings;

/** Lists the databases of some logins that the server neither has nor creates on first use. */
function listMissing(logins: readonly Login[], settings: Settings): string[] {
  const { databases = [], declared } = settings;
  const known = [
    DEFAULT_NAME,
    loginOf(settings).database,
    ...databases,
    ...declared?.databases ?? [],
  ];
  return [...new Set(logins.map(({ database }) => database))].filter((name) =>
    !known.includes(name)
  );
}

function flagsForDatabases(names: readonly string[], settings: Settings): string[] {
  // The first of the list would otherwise become the database of `DATABASE_URL`.
  const isImplied = settings.database === undefined && settings.databases === undefined;
  const first = isImplied && names.length > 0 ? [loginOf(settings).database] : [];
  return [...first, ...names].flatMap((name) => ["--postgres-databases", name]);
}

function adviseDatabases(logins: readonly Login[], settings: Settings): string[] {
  const missing = listMissing(logins, settings);
  if (missing.length === 0) return [];

  const names = missing.map((name) => JSON.stringify(name)).join(" or ");
  const flags = lineOf(flagsForDatabases(missing, settings));
  return [
    `A login failed because PostgreSQL has no database ${names}. ` +
    `To create ${missing.length === 1 ? "it" : "them"}, add ${flags}`,
  ];
}

function adviseRoles(failures: readonly Login[], settings: Settings): string[] {
  const logins = failures.filter(({ user }) => user !== "" && user !== loginOf(settings).user);
  const users = [...new Set(logins.map(({ user }) => user))];
  if (users.length === 0) return [];

  const flags = [
    ...users.flatMap((user) => ["--postgres-role", user]),
    // Such a role has no password.
    ...isTrusting({ settings }) ? [] : ["--postgres-trust"],
    ...flagsForDatabases(listMissing(logins, settings), settings),
  ];
  const names = users.map((user) => JSON.stringify(user)).join(" or ");
  const roles = users.length === 1 ? "that role" : "those roles";
  return [
    `PostgreSQL refused a login as ${names}. If nothing creates ${roles}, add ${lineOf(flags)}`,
  ];
}

function adviseNames(notes: readonly ServerNote[], wanted: readonly Wanted[]): string[] {
  // Flags apply to the first server of a kind.
  const [first, second] = wanted.filter(({ definition }) => definition.name === POSTGRES.name);
  if (first === undefined) return [];

  const lines = [
    ...adviseDatabases(failuresOf(notes, "unknownDatabase"), first.options),
    ...adviseRoles(failuresOf(notes, "refusedRole"), first.options),
  ];
  if (lines.length > 0 && second !== undefined) {
    lines.push(`Those flags apply only to ${first.server?.service}.`);
  }
  return lines;
}

/**
 * Returns the lines for the servers that have refused every password of their own user.
 *
 * @param isCommand Whether advice names flags, and not the options of `globalSetup()`.
 */
export function advisePasswords(
  notes: readonly ServerNote[],
  wanted: readonly Wanted[],
  isCommand: boolean,
): string[] {
  return wanted.flatMap(({ key, definition: { name: kind, title }, options }) => {
    const user = kind === POSTGRES.name ? loginOf(options).user : REDIS_USER;
    const hasSeen = (type: ServerNote["type"]) =>
      notes.some((note) =>
        "kind" in note && note.type === type && note.kind === kind && note.name === user
      );
    // A test may give a wrong password on purpose.
    if (key !== kind || !hasSeen("wrongPassword") || hasSeen("rightPassword")) return [];

    const flag = wanted.length === 1 ? "--password" : `--${kind}-password`;
    const remedy = isCommand ? `add ${flag} PASSWORD` : `set the option password of ${kind}`;
    return `groundwork: ${title} refused a password of ${JSON.stringify(user)}. ` +
      `To use the one that the tests have, ${remedy}`;
  });
}

export function adviseLogins(notes: readonly ServerNote[], wanted: readonly Wanted[]): string[] {
  return [
    ...adviseNames(notes, wanted).map((line) => `groundwork: ${line}`),
    ...advisePasswords(notes, wanted, true),
  ];
}

/** Tells whether a login has never worked. It would fail on the real servers, and in a serial run, too. */
export function hasFailedLogin(notes: readonly ServerNote[]): boolean {
  const passwords = notes.filter((note) => "kind" in note);
  const hasNeverWorked = ({ kind, name }: { kind: string; name: string }) =>
    !passwords.some((note) =>
      note.type === "rightPassword" && note.kind === kind && note.name === name
    );

  return passwords.some(hasNeverWorked) || failuresOf(notes, "unknownDatabase").length > 0 ||
    failuresOf(notes, "refusedRole").length > 0;
}

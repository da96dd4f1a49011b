/** Recognizes a pooler, and the settings that it may keep from the server. */
import { quoteText } from "../sql_text/sql_tokens.ts";
import type { Session } from "./_startup.ts";
import { PostgresError } from "./errors.ts";

type Settings = Readonly<Record<string, string>>;

/** The limit of Linux, which is above those of macOS and the BSDs. */
const MAX_PROCESS_ID = 2 ** 22;

/** The settings that PgBouncer carries from session to session for each client. */
const TRACKED = [
  "application_name",
  "client_encoding",
  "DateStyle",
  "standard_conforming_strings",
  "TimeZone",
];

/** The settings that no client can change. */
const FIXED = ["integer_datetimes", "server_encoding", "server_version"];

/**
 * Whether something other than the server has answered the login. Poolers make up a random process
 * ID, which is rarely one that a process could have. PgBouncer also reports the settings that it
 * tracks after the fixed ones, where the server mixes them. Neither sign costs a round trip.
 * No setting depends on this: each one is read back.
 */
export function isProxied({ processId, parameters }: Session): boolean {
  return processId < 0 || processId > MAX_PROCESS_ID || isPgBouncer(parameters);
}

/** Whether a login has reported its settings in PgBouncer's order. */
export function isPgBouncer(parameters: ReadonlyMap<string, string>): boolean {
  const names = [...parameters.keys()];
  const firstTracked = names.findIndex((name) => TRACKED.includes(name));
  return FIXED.every((name) => parameters.has(name) && names.indexOf(name) < firstTracked);
}

/** Behind a pooler, `RESET ALL` also undoes the login's settings. These statements restore them. */
export function restoreScript({ parameters }: Session): string {
  return TRACKED.filter((name) => parameters.has(name))
    .map((name) => `; SET ${name} = ${quoteText(parameters.get(name)!)}`)
    .join("");
}

/** For the settings that the driver asks for by itself, the reported values that do as well. */
const EQUIVALENTS: ReadonlyMap<string, RegExp> = new Map([
  ["datestyle=ISO", /^ISO\b/],
  ["timezone=UTC", /^Etc\/UTC$/],
  // The ORM reads the server's default style too.
  ["intervalstyle=iso_8601", /^postgres$/],
]);

/** One argument of the setting `options`: `-c name=value` or `--name=value`. */
const OPTION = /(?:^|\s)(?:-c\s*|--)(?<name>[^\s=]+)=(?<value>(?:\\.|[^\s\\])*)/gs;

/** Returns the setting for which a pooler refused the login, if it can be made later instead. */
export function refusedSetting(error: unknown, settings: Settings): string | undefined {
  if (!(error instanceof PostgresError)) return undefined;

  // PgBouncer has one SQLSTATE for all of its errors.
  const name = /^unsupported startup parameter(?:: | in )([\w.]+)/.exec(error.message)?.[1];
  if (name === undefined || name === "replication" || !Object.hasOwn(settings, name)) {
    return undefined;
  }
  const hasOtherFlags = name === "options" && settings.options!.replace(OPTION, "").trim() !== "";
  return hasOtherFlags ? undefined : name;
}

/** Returns the settings that a login has not shown to be in effect, by their names in lower case. */
export function findUnconfirmed(
  { options = "", ...named }: Settings,
  { parameters }: Session,
): Map<string, string> {
  const asked = new Map<string, string>();
  if (named.replication !== undefined) return asked;

  const reported = new Map([...parameters].map(([name, value]) => [name.toLowerCase(), value]));
  if (reported.has("datestyle")) asked.set("datestyle", "ISO");
  for (const { groups } of options.matchAll(OPTION)) {
    const name = groups!.name!.replaceAll("-", "_").toLowerCase();
    asked.set(name, groups!.value!.replace(/\\(.)/gs, "$1"));
  }
  for (const [name, value] of Object.entries(named)) asked.set(name.toLowerCase(), String(value));

  // The login has failed unless the encoding is UTF8, however that was spelt.
  asked.delete("client_encoding");
  return new Map([...asked].filter(([name, value]) => !satisfies(name, value, reported.get(name))));
}

/** Whether a session's value of a setting is the one that was asked for, or does as well. */
export function satisfies(name: string, asked: string, actual: string | undefined): boolean {
  return actual === asked || EQUIVALENTS.get(`${name}=${asked}`)?.test(actual ?? "") === true;
}

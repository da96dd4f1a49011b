/** The command line of pg_dumpall: one script with the roles and each database. */
import { Buffer } from "node:buffer";
import type { Process, Program } from "../_process.ts";
import { encode } from "../_text.ts";
import { Failure } from "../errors.ts";
import { Connection, targetOf } from "../postgres/connection.ts";
import { type Login, loginOfOptions, mergeLogins, readDatabase } from "../postgres/login.ts";
import { conditionOf } from "../postgres/name_pattern.ts";
import { readRoles, roleScript } from "./catalog/roles.ts";
import { FIRST_USER_OID, type Source } from "./catalog/source.ts";
import { Dumper } from "./pg_dump.ts";
import { dumpProgram, openOutput, type OptionsOf } from "./program.ts";
import { connectCommand } from "./script.ts";
import { clearSearchPath, type DumpOptions, openSource } from "./snapshot.ts";
import { banner, statements } from "./sql_text.ts";
import { batched, writeTo } from "./streams.ts";

/** A new server has these. The first is dumped first, while the session is in the other. */
const INITIAL_DATABASES = ["template1", "postgres"];
/** The connection limit of a database whose `DROP` was interrupted. It takes no connections. */
const INVALID_LIMIT = -2;
const PARTS = ["globals-only", "roles-only", "tablespaces-only"] as const;

type Options = OptionsOf<"pg_dumpall">;

/** @throws {Failure} For objects of the whole server that a dump cannot represent. */
async function refuseUnsupported(source: Source, options: Options): Promise<void> {
  const hasRoles = !options.has("tablespaces-only");
  const queries = [
    !options.has("roles-only") && !options.has("no-tablespaces") &&
    `SELECT 'the tablespace ' || spcname AS name FROM pg_tablespace WHERE oid >= ${FIRST_USER_OID}`,
    hasRoles && !options.has("no-privileges") && !options.has("no-acl") &&
    "SELECT 'the privileges on the setting ' || parname AS name FROM pg_parameter_acl",
    !options.has("no-security-labels") &&
    "SELECT 'the security label ' || label AS name FROM pg_shseclabel",
  ].filter(Boolean);
  if (queries.length === 0) return;

  const rows = await source.select<{ name: string }>(queries.join(" UNION ALL "));
  if (rows.length === 0) return;
  throw new Failure(`error: a dump cannot represent ${rows.map(({ name }) => name).join("; ")}`);
}

async function readDatabaseNames(source: Source, options: Options): Promise<string[]> {
  const exclusions = options.all("exclude-database")
    .map((pattern) => ` AND NOT ${conditionOf(pattern, "datname")}`);
  const rows = await source.select<{ name: string }>(
    `SELECT datname AS name FROM pg_database
      WHERE datallowconn AND datconnlimit <> ${INVALID_LIMIT}${exclusions.join("")}`,
  );

  const names = rows.map(({ name }) => name).sort((a, b) => Buffer.compare(encode(a), encode(b)));
  const isFirst = (name: string) => name === INITIAL_DATABASES[0];
  return [...names.filter(isFirst), ...names.filter((name) => !isFirst(name))];
}

/** Returns the beginning of the script, and the names of the databases that follow it. */
async function readGlobals(source: Source, options: Options): Promise<[string, string[]]> {
  await clearSearchPath(source);
  await source.run("BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY");
  const databases = PARTS.some((part) => options.has(part))
    ? []
    : await readDatabaseNames(source, options);
  const settings = statements(
    "SET default_transaction_read_only = off",
    "\nSET client_encoding = 'UTF8'",
    "SET standard_conforming_strings = on",
  );
  if (options.has("data-only") || options.has("no-schema")) return [`${settings}\n`, databases];

  await refuseUnsupported(source, options);
  if (options.has("tablespaces-only")) return [`${settings}\n`, databases];

  const roles = await readRoles(source, !options.has("no-role-passwords"));
  const drop = (type: string, name: string) =>
    `DROP ${type} ${options.has("if-exists") ? "IF EXISTS " : ""}${source.quote(name)}`;
  const drops = [
    ...databases.filter((name) => !INITIAL_DATABASES.includes(name))
      .map((name) => drop("DATABASE", name)),
    ...roles.map(({ name }) => drop("ROLE", name)),
  ];
  const cleaning = options.has("clean") ? `${statements(...drops)}\n` : "";
  const creation = await roleScript(source, roles, !options.has("no-comments"));
  return [`${settings}\n${cleaning}${creation}`, databases];
}

async function* databaseScript(
  process: Process,
  dumper: Dumper,
  login: Login,
  isClean: boolean,
): AsyncIterable<string | Uint8Array> {
  const name = login.dbname!;
  const isInitial = INITIAL_DATABASES.includes(name);
  await using connection = await Connection.open(process, targetOf(process, login));
  const archive = await dumper.read(connection);

  yield banner(`Database "${name}" dump`);
  if (isInitial) {
    // A session cannot drop its own database.
    const other = INITIAL_DATABASES.find((initial) => initial !== name)!;
    yield `${connectCommand(isClean ? other : name)}\n`;
  }
  const createsDatabase = isClean || !isInitial;
  yield* dumper.scriptOf(archive, { createsDatabase, drops: isClean && isInitial });
}

export const pgDumpall: Program = dumpProgram("pg_dumpall", "", async (process, options) => {
  const parts = PARTS.filter((part) => options.has(part));
  if (parts.length > 1) throw new Failure(`error: --${parts[0]} does not go with --${parts[1]}`);
  // Its options for a database have the names of pg_dump's, and it lacks the others.
  const dumper = new Dumper(process, options as DumpOptions);
  const login = mergeLogins(readDatabase(options.get("dbname")), loginOfOptions(options));

  const first = targetOf(process, { ...login, dbname: options.get("database") ?? "postgres" });
  const readFirst = async () => {
    await using connection = await Connection.open(process, first);
    return await readGlobals(await openSource(connection, options), options);
  };
  const [globals, databases] = await readFirst();

  async function* script(): AsyncIterable<string | Uint8Array> {
    yield `${banner("PostgreSQL database cluster dump")}${globals}`;
    for (const dbname of databases) {
      yield* databaseScript(process, dumper, { ...login, dbname }, options.has("clean"));
    }
    yield banner("PostgreSQL database cluster dump complete");
  }
  await writeTo(openOutput(process, options.get("file")), batched(script()));
});

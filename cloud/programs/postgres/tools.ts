/** PostgreSQL's small programs, each of which sends at most one or two statements. */
import { quote, quoteText } from "../../../orm/internal.ts";
import type { Options } from "../_getopt.ts";
import { readOptions } from "../_options.ts";
import type { Process, Program } from "../_process.ts";
import { Failure } from "../errors.ts";
import { Connection, ConnectionLost, targetOf } from "./connection.ts";
import { LoginError, loginOfOptions, mergeLogins, readDatabase } from "./login.ts";
import { formatMessage } from "./messages.ts";

const CANNOT_CONNECT_NOW = "57P03";
/** The answers of pg_isready, in the order of their exit codes. */
const READINESS = ["accepting connections", "rejecting connections", "no response", "no attempt"];

type CommonOptions = Pick<
  Options<"host" | "port" | "username" | "echo" | "maintenance-db">,
  "get" | "has"
>;

export const pgIsready: Program = async (process) => {
  const options = readOptions("pg_isready", process);
  refuseExtra(process, options.operands[0], READINESS.indexOf("no attempt"));
  let place = "";
  let status = 0;
  try {
    const target = targetOf(
      process,
      mergeLogins(loginOfOptions(options), readDatabase(options.get("dbname"))),
    );
    place = `${target.host}:${target.login.port}`;
    // A request for a password is answer enough, and a wrong one would be in the server's log.
    const hasSecret = target.endpoint?.secret !== undefined;
    const endpoint = hasSecret ? { ...target.endpoint!, secret: undefined } : target.endpoint;
    const login = { ...target.login, password: undefined };
    await using _connection = await Connection.open(process, { ...target, endpoint, login });
  } catch (error) {
    if (!(error instanceof LoginError)) throw error;
    if (place === "") throw new Failure(`error: ${error.message}`, READINESS.indexOf("no attempt"));
    // A server that refuses the login is ready all the same.
    if (error.fields === undefined) status = READINESS.indexOf("no response");
    else if (error.fields.sqlState === CANNOT_CONNECT_NOW) {
      status = READINESS.indexOf("rejecting connections");
    }
  }
  if (!options.has("quiet")) await process.stdout.write(`${place} - ${READINESS[status]}\n`);
  return status;
};

function usageError({ name }: Process, message: string, exitCode = 1): Failure {
  return new Failure(
    `error: ${message}\n${name}: hint: "${name} --help" lists the options.`,
    exitCode,
  );
}

function refuseExtra(process: Process, extra: string | undefined, exitCode?: number): void {
  if (extra === undefined) return;
  throw usageError(process, `unexpected argument "${extra}"`, exitCode);
}

/** Runs statements in a database other than `subject`. Each comes with the text for its failure. */
async function maintain(
  process: Process,
  options: CommonOptions,
  subject: string | undefined,
  statements: readonly (readonly [sql: string, failure: string])[],
): Promise<void> {
  try {
    const database = options.get("maintenance-db") ??
      (subject === "postgres" ? "template1" : "postgres");
    const target = targetOf(process, mergeLogins(readDatabase(database), loginOfOptions(options)));
    await using connection = await Connection.open(process, target);
    for (const [sql, failure] of statements) {
      if (options.has("echo")) await process.stdout.write(`${sql}\n`);
      const error = await connection.query(sql, {
        notice: (fields) => process.stderr.write(`${formatMessage(fields)}\n`),
      });
      if (error) throw new Failure(`error: ${failure}: ${formatMessage(error, sql)}`);
    }
  } catch (error) {
    if (error instanceof ConnectionLost) throw new Failure("error: the session has been cut off");
    throw error instanceof LoginError ? new Failure(`error: ${error.message}`) : error;
  }
}

/** Returns the keyword with its value, or nothing without a value. */
function clause(
  keyword: string,
  value: string | undefined,
  format: (text: string) => string,
): string {
  return value === undefined ? "" : ` ${keyword} ${format(value)}`;
}

export const createdb: Program = (process) => {
  const options = readOptions("createdb", process);
  const { env, user } = process;
  const [name = env.PGDATABASE ?? env.PGUSER ?? user, comment, extra] = options.operands;
  refuseExtra(process, extra);

  const clauses = [
    clause("OWNER", options.get("owner"), quote),
    clause("TABLESPACE", options.get("tablespace"), quote),
    clause("ENCODING", options.get("encoding"), quoteText),
    clause("TEMPLATE", options.get("template"), quote),
    clause("LC_COLLATE", options.get("lc-collate") ?? options.get("locale"), quoteText),
    clause("LC_CTYPE", options.get("lc-ctype") ?? options.get("locale"), quoteText),
  ];
  const statements: [string, string][] = [
    [`CREATE DATABASE ${quote(name)}${clauses.join("")};`, "database creation failed"],
  ];
  if (comment !== undefined) {
    const sql = `COMMENT ON DATABASE ${quote(name)} IS ${quoteText(comment)};`;
    statements.push([sql, "comment creation failed (database was created)"]);
  }
  return maintain(process, options, name, statements);
};

export const dropdb: Program = (process) => {
  const options = readOptions("dropdb", process);
  const [name, extra] = options.operands;
  if (name === undefined) throw usageError(process, "missing required argument database name");
  refuseExtra(process, extra);
  const condition = options.has("if-exists") ? "IF EXISTS " : "";
  const sql = `DROP DATABASE ${condition}${quote(name)}${
    options.has("force") ? " WITH (FORCE)" : ""
  };`;
  return maintain(process, options, name, [[sql, "database removal failed"]]);
};

export const createuser: Program = (process) => {
  const options = readOptions("createuser", process);
  const [name = process.env.PGUSER ?? process.user, extra] = options.operands;
  refuseExtra(process, extra);

  const isSuperuser = options.has("superuser");
  const attributes = Object.entries({
    SUPERUSER: isSuperuser,
    CREATEDB: isSuperuser || options.has("createdb"),
    CREATEROLE: isSuperuser || options.has("createrole"),
    INHERIT: !options.has("no-inherit"),
    LOGIN: !options.has("no-login"),
    REPLICATION: options.has("replication"),
    BYPASSRLS: options.has("bypassrls"),
  }).map(([attribute, isGiven]) => isGiven ? attribute : `NO${attribute}`);
  const roles = [...options.all("role"), ...options.all("member-of")].map(quote).join(",");
  const clauses =
    clause("CONNECTION LIMIT", options.get("connection-limit"), (text) => String(Number(text))) +
    clause("IN ROLE", roles || undefined, String);
  const sql = `CREATE ROLE ${quote(name)} ${attributes.join(" ")}${clauses};`;
  return maintain(process, options, undefined, [[sql, "creation of new role failed"]]);
};

export const dropuser: Program = (process) => {
  const options = readOptions("dropuser", process);
  const [name, extra] = options.operands;
  if (name === undefined) throw usageError(process, "missing required argument role name");
  refuseExtra(process, extra);
  const sql = `DROP ROLE ${options.has("if-exists") ? "IF EXISTS " : ""}${quote(name)};`;
  return maintain(process, options, undefined, [[sql, `removal of role "${name}" failed`]]);
};

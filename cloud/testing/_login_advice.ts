/** The flags that create a database or a role which the tests expect, and which the project does not declare. */
import type { Login, ServerNote } from "../runtime/refusals.ts";
import {
  isNamed,
  loginOf,
  POSTGRES,
  type PostgresSettings,
} from "../services/postgres/definition.ts";
import { lineOf } from "./_advice.ts";
import type { Wanted } from "./_wanted.ts";

function adviseDatabases(logins: readonly Login[], settings: PostgresSettings): string[] {
  const { database } = loginOf(settings);
  const missing = [...new Set(logins.map(({ database }) => database))]
    .filter((name) => name !== database && !settings.databases?.includes(name));
  if (missing.length === 0) return [];

  // The first of the list would otherwise become the database of `DATABASE_URL`.
  const isImplied = settings.database === undefined && settings.databases === undefined;
  const flags = [...isImplied ? [database] : [], ...missing].flatMap((
    name,
  ) => ["--postgres-databases", name]);
  const names = missing.map((name) => JSON.stringify(name)).join(" or ");
  return [
    `A login failed because PostgreSQL has no database ${names}. ` +
    `To create ${missing.length === 1 ? "it" : "them"}, add ${lineOf(flags)}`,
  ];
}

function adviseRole(logins: readonly Login[], settings: PostgresSettings): string[] {
  const login = logins.find(({ user }) => user !== "" && user !== loginOf(settings).user);
  if (login === undefined) return [];

  const { user, database } = login;
  const flags = [
    "--postgres-user",
    user,
    "--postgres-password",
    "PASSWORD",
    "--postgres-database",
    database,
  ];
  return [
    `PostgreSQL refused a login as ${JSON.stringify(user)}. If nothing creates that role, add ${
      lineOf(flags)
    }`,
  ];
}

export function adviseLogins(notes: readonly ServerNote[], wanted: readonly Wanted[]): string[] {
  // Flags apply to the first server of a kind. One without a named login creates unknown databases by itself.
  const [first, second] = wanted.filter(({ definition }) => definition.name === POSTGRES.name);
  if (first === undefined || !isNamed(first.options)) return [];

  const logins = notes.filter((note) => "user" in note);
  const admitted = logins.filter(({ type }) => type === "admitted");
  const failuresOf = (type: ServerNote["type"], part: keyof Login): Login[] =>
    logins.filter((login) =>
      login.type === type && !admitted.some((other) => other[part] === login[part])
    );

  const lines = [
    ...adviseDatabases(failuresOf("unknownDatabase", "database"), first.options),
    ...adviseRole(failuresOf("refusedRole", "user"), first.options),
  ];
  if (lines.length > 0 && second !== undefined) {
    lines.push(`Those flags apply only to ${first.server?.service}.`);
  }
  return lines.map((line) => `groundwork: ${line}`);
}

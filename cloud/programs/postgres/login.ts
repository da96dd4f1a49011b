/** Whom a client logs in as, and where: libpq's parameters from options, a URL or the environment. */
import type { ServerFields } from "../../../orm/postgres/mod.ts";
import type { Options } from "../_getopt.ts";

/** The parameters by libpq's names, such as `host`, `dbname` and `application_name`. */
export type Login = Readonly<Record<string, string | undefined>>;

const VARIABLES = {
  host: "PGHOST",
  port: "PGPORT",
  user: "PGUSER",
  dbname: "PGDATABASE",
  password: "PGPASSWORD",
  options: "PGOPTIONS",
  application_name: "PGAPPNAME",
  sslmode: "PGSSLMODE",
  sslrootcert: "PGSSLROOTCERT",
  sslcert: "PGSSLCERT",
  sslkey: "PGSSLKEY",
  TimeZone: "PGTZ",
  DateStyle: "PGDATESTYLE",
};
const OTHER_PARAMETERS =
  /^(?:hostaddr|connect_timeout|client_encoding|fallback_application_name|target_session_attrs|channel_binding|gssencmode|keepalives\w*|ssl\w+)$/;
const URL_PARTS =
  /^postgres(?:ql)?:\/\/(?:(?<user>[^:@/]*)(?::(?<password>[^@/]*))?@)?(?:\[(?<address>[^\]]*)\]|(?<host>[^:/?]*))(?::(?<port>[^/?]*))?(?:\/(?<dbname>[^?]*))?(?:\?(?<query>.*))?$/s;
const PAIR =
  /\s*(?<name>[^\s=]+)\s*=\s*(?:'(?<quoted>(?:[^'\\]|\\.)*)'|(?<plain>(?:[^\s\\]|\\.)*))\s*/gy;

/** A client could not log in. The message is libpq's. */
export class LoginError extends Error {
  override readonly name = "LoginError";

  /** @param fields Set if the server has answered. */
  constructor(message: string, readonly fields?: Pick<ServerFields, "sqlState" | "message">) {
    super(message);
  }
}

function percentDecode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new LoginError(`invalid percent-encoded token: "${text}"`);
  }
}

function checkName(name: string, kind: string): string {
  if (Object.hasOwn(VARIABLES, name) || OTHER_PARAMETERS.test(name)) return name;
  throw new LoginError(`invalid ${kind} "${name}"`);
}

export function isConnectionString(text: string): boolean {
  return URL_PARTS.test(text) || text.includes("=");
}

/**
 * Reads what is given as a database: a name, a URL, or `host=… dbname=…`.
 *
 * @throws {LoginError}
 */
export function readDatabase(text: string | undefined): Login {
  if (text === undefined || !isConnectionString(text)) return { dbname: text };
  const url = URL_PARTS.exec(text)?.groups;
  if (url !== undefined) {
    const { address, query, ...parts } = url;
    const pairs = Object.entries({ ...parts, host: address ?? parts.host });
    for (const [name = "", ...value] of query?.split("&").map((pair) => pair.split("=")) ?? []) {
      pairs.push([checkName(name, "URI query parameter:"), value.join("=")]);
    }
    return Object.fromEntries(pairs.map(([name, value]) => [name, value && percentDecode(value)]));
  }

  const pairs = [...text.matchAll(PAIR)];
  const [rest] = text.slice(pairs.map(([pair]) => pair).join("").length).trim().split(/\s/);
  if (rest) throw new LoginError(`missing "=" after "${rest}" in connection info string`);
  return Object.fromEntries(pairs.map(({ groups }) => [
    checkName(groups!.name!, "connection option"),
    (groups!.quoted ?? groups!.plain!).replace(/\\(.)/gs, "$1"),
  ]));
}

/** Combines logins, of which a later one wins. An empty parameter counts as missing. */
export function mergeLogins(...logins: readonly Login[]): Login {
  return Object.fromEntries(logins.flatMap(Object.entries).filter(([, value]) => value));
}

export function loginOfEnvironment(env: Readonly<Record<string, string>>): Login {
  return Object.fromEntries(
    Object.entries(VARIABLES).map(([name, variable]) => [name, env[variable]]),
  );
}

export function loginOfOptions(options: Pick<Options<"host" | "port" | "username">, "get">): Login {
  return { host: options.get("host"), port: options.get("port"), user: options.get("username") };
}

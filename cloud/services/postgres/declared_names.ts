/** The roles and databases that a project's variables name. A server for tests creates them on first use. */
import { isNamed, type PostgresSettings } from "./definition.ts";

export interface DeclaredNames {
  readonly roles: readonly string[];
  readonly databases: readonly string[];
}

export interface DeclaredSettings {
  readonly declared?: DeclaredNames;
}

const URL_IN_TEXT = /\bpostgres(?:ql)?(?:\+\w+)?:\/\/[^\s"'`]+/g;
const ROLE_VARIABLE =
  /(?:^|_)(?:PG|POSTGRES(?:QL)?|DB|DATABASE|DATASOURCE|TYPEORM)_?(?:\w+_)?USER(?:_?NAME)?(?:_TEST)?$/;
const DATABASE_VARIABLE =
  /(?:^|_)(?:(?:PG|POSTGRES(?:QL)?|DB|TYPEORM)_?(?:\w+_)?(?:DB|DATABASE|NAME)|DATABASE(?:_NAME|_DB)?)(?:_TEST)?$/;

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    // Drivers take a percent sign that begins no escape as it is.
    return text;
  }
}

/** Returns the names in URLs, and in variables such as `PGUSER` and `DB_NAME`. */
export function readDeclaredNames(
  variables: Iterable<readonly [name: string, value: string | undefined]>,
): DeclaredNames {
  const roles = new Set<string>();
  const databases = new Set<string>();
  for (const [name, value = ""] of variables) {
    if (ROLE_VARIABLE.test(name)) roles.add(value);
    else if (DATABASE_VARIABLE.test(name) && !value.includes("://")) databases.add(value);

    // The host and the port may still be variables, which `URL` would refuse.
    for (const [url] of value.matchAll(URL_IN_TEXT)) {
      const { role = "", database = "" } =
        /\/\/(?:(?<role>[^:@/]*)(?::.*)?@)?[^/?]*(?:\/(?<database>[^?#]*))?/.exec(url)!.groups!;
      roles.add(decode(role));
      databases.add(decode(database || role));
    }
  }

  // A client that names no database asks for that of its role.
  const named = databases.size > 0 ? databases : roles;
  return { roles: [...roles].filter(Boolean), databases: [...named].filter(Boolean) };
}

interface Server {
  readonly settings: PostgresSettings & DeclaredSettings;
  readonly folder?: string | undefined;
}

/** Returns nothing unless it is a server for tests that has been given declared names, or no login. */
export function declaredNamesOf({ settings, folder }: Server): DeclaredNames | undefined {
  if (folder !== undefined) return undefined;
  return settings.declared ?? (isNamed(settings) ? undefined : { roles: [], databases: [] });
}

/** Tells whether a server takes any password, as one for tests does if its settings name no login. */
export function isTrusting({ settings, folder }: Server): boolean {
  return settings.trust || (folder === undefined && !isNamed(settings));
}

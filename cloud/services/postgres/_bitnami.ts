/** What Bitnami's image of PostgreSQL does beyond the official one. */
import type { Container } from "../../image_settings/container.ts";
import { DEFAULT_NAME, type OwnerSettings } from "./definition.ts";

const YES = /^(?:yes|true|1)$/i;
/** The variables that cannot be honoured, with the values that turn them on. */
const REFUSED: readonly { name: string; value: RegExp; what: string }[] = [
  { name: "REPLICATION_MODE", value: /^(?:slave|replica)$/, what: "a replica" },
  { name: "NUM_SYNCHRONOUS_REPLICAS", value: /^[1-9]/, what: "waiting for replicas" },
  { name: "ENABLE_LDAP", value: YES, what: "LDAP" },
  { name: "ALLOW_REMOTE_CONNECTIONS", value: /^(?:no|false|0)$/i, what: "refusing all clients" },
  { name: "USERNAME_CONNECTION_LIMIT", value: /^\d/, what: "a limit on a user's connections" },
  { name: "PGHBA_REMOVE_FILTERS", value: /^(?!local$)./, what: "removing rules for logins" },
];

/** Returns the names of a variable, which may begin in either way. */
export function bitnamiNames(...names: string[]): string[] {
  return names.flatMap((name) => [`POSTGRESQL_${name}`, `POSTGRES_${name}`]);
}

function quote(text: string, mark: string): string {
  return mark + text.replaceAll(mark, mark + mark) + mark;
}

/** Stops the start for what the image's scripts would do, and the server cannot. */
export function checkBitnami(container: Container): void {
  for (const { name, value, what } of REFUSED) {
    const names = bitnamiNames(name);
    if (value.test(container.variable(...names) ?? "")) container.refuse(what, ...names);
  }
  const [script] = container.mounts.filesIn("/docker-entrypoint-preinitdb.d")
    .filter((path) => path.endsWith(".sh"));
  if (script !== undefined) container.refuse(`the script ${script}`);
}

/** Returns the roles of a user other than `postgres`, who is not a superuser in this image. */
export function bitnamiRoles(container: Container, user: string): OwnerSettings {
  if (user === DEFAULT_NAME) return {};
  const initUser = container.needed(...bitnamiNames("INITSCRIPTS_USERNAME"));
  return { superuser: DEFAULT_NAME, ...initUser !== undefined && { initUser } };
}

/** Returns the script that sets up the image's further roles, if it has any. */
export function bitnamiRoleScripts(container: Container, user: string): string[] {
  const passwordOf = (variable: string) => container.needed(...bitnamiNames(variable));

  const lines: string[] = [];
  if (user !== DEFAULT_NAME) {
    // A first role without a password of its own would take the user's.
    const password = passwordOf("POSTGRES_PASSWORD");
    const literal = password === undefined ? ":'unknown'" : quote(password, "'");
    lines.push(
      "SELECT gen_random_uuid() AS unknown \\gset",
      `ALTER ROLE ${DEFAULT_NAME} PASSWORD ${literal};`,
    );
  }
  const replicator = container.needed(...bitnamiNames("REPLICATION_USER"));
  if (replicator !== undefined && replicator !== user && replicator !== DEFAULT_NAME) {
    const password = passwordOf("REPLICATION_PASSWORD");
    const login = password === undefined ? "LOGIN" : `LOGIN PASSWORD ${quote(password, "'")}`;
    lines.push(`CREATE ROLE ${quote(replicator, '"')} REPLICATION ${login};`);
  }
  if (lines.length === 0) return [];

  const script = [`\\connect - ${DEFAULT_NAME}`, ...lines].join("\n");
  return [container.mounts.write("/bitnami-roles.sql", script)];
}

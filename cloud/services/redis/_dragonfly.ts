/**
 * Dragonfly's image, which runs as Redis. Its flags are those of
 * dragonflydb.io/docs/managing-dragonfly/flags.
 */
import { findVersion, REDIS_VERSIONS } from "../../../servers/common/versions.ts";
import {
  type Container,
  type Image,
  readFlags,
  type Reading,
} from "../../image_settings/container.ts";

const DEFAULT_PORT = 6_379;
const VARIABLE_PREFIX = "DFLY_";
/** The flags that a directive of Redis stands for. */
const DIRECTIVES: ReadonlyMap<string, string> = new Map([
  ["dbnum", "databases"],
  ["maxclients", "maxclients"],
  ["timeout", "timeout"],
]);
const READ_HERE = /^(?:port|requirepass|dir|notify_keyspace_events)$/;
/** Clients would miss these, unless they are off. All others only tune the server. */
const REFUSED =
  /^(?:cluster_mode|cache_mode|tls|replicaof|aclfile|flagfile|memcached?_port|admin_port|expose_http_api|rename_command|restricted_commands|command_alias)$/;
const OFF = /^(?:false|f|no|n|0|)$/i;

/**
 * Returns the flags without their dashes. Each may also be a variable, which the command line
 * outranks.
 */
function flagsOf(container: Container): Map<string, string> {
  const variables = container.variableNames(new RegExp(`^${VARIABLE_PREFIX}[a-z]`))
    .map((name) => [name.slice(VARIABLE_PREFIX.length), container.needed(name) ?? ""] as const);
  const given = readFlags(container.args)
    .map(([flag, value = "true"]) => [flag.replace(/^--?/, ""), value] as const);
  return new Map([...variables, ...given]);
}

function read(container: Container): Reading {
  const flags = flagsOf(container);
  const args: string[] = [];
  for (const [name, value] of flags) {
    if (REFUSED.test(name) && !OFF.test(value)) container.refuse(`--${name}`);
    if (DIRECTIVES.has(name)) args.push(`--${DIRECTIVES.get(name)}`, value);
    else if (!READ_HERE.test(name)) container.ignore(`--${name}`);
  }

  // Dragonfly only has the events of expiry. Unlike Redis, it takes their letters in any case.
  if (flags.get("notify_keyspace_events")) args.push("--notify-keyspace-events", "Ex");

  const port = Number(flags.get("port") ?? DEFAULT_PORT);
  if (!(port > 0)) container.refuse(`--port=${flags.get("port")}`);
  const version = findVersion(REDIS_VERSIONS, "7.4");
  container.notes.add(`it runs as Redis ${version} with JSON, without Dragonfly's own commands`);
  return {
    port,
    settings: {
      password: flags.get("requirepass") || container.needed("DFLY_PASSWORD"),
      args: args.length > 0 ? args : undefined,
      version,
      json: true,
    },
  };
}

export const DRAGONFLY_IMAGE: Image = {
  names: /^dragonflydb\/dragonfly$/,
  isLookalike: true,
  describe: () => ({ ports: [DEFAULT_PORT] }),
  programs: /^dragonfly$/,
  workingDir: "/data",
  dataPaths: (container) => [flagsOf(container).get("dir") || "."],
  variables: /^DFLY_/,
  isLight: true,
  read,
};

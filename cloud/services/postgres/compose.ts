/** PostgreSQL's images, after `docker-entrypoint.sh` of the official one, and Bitnami's variables. */
import { type Container, type Image, readFlags } from "../../compose/container.ts";
import { splitWords } from "../../compose/values.ts";
import { DEFAULT_NAME } from "./definition.ts";

const DEFAULT_PORT = 5_432;
const INIT_FOLDER = "/docker-entrypoint-initdb.d";
/** The image leaves other files alone. */
const SCRIPT = /\.(?:sh|sql(?:\.(?:gz|xz|zst))?)$/;

/** Returns the names of a variable in the official image and in Bitnami's, which takes both. */
function namesOf({ repository }: Container, official: string, bitnami = official): string[] {
  const own = `POSTGRES_${official}`;
  return repository.startsWith("bitnami")
    ? [`POSTGRESQL_${bitnami}`, `POSTGRES_${bitnami}`, own]
    : [own];
}

/** Reads `-c name=value`, `--name=value`, and the short forms of the port and the connections. */
function readSettings(container: Container): Record<string, string> {
  const settings: Record<string, string> = {};
  for (const [flag, value] of readFlags(container.args)) {
    const prefix = { "-c": "", "-p": "port=", "-N": "max_connections=" }[flag] ??
      /^-[-c](.+)/.exec(flag)?.[1]?.concat("=");
    const [, name, text] = /^([\w.-]+)=(.*)$/s.exec(`${prefix ?? "="}${value ?? ""}`) ?? [];
    if (name === undefined) container.ignore(flag);
    else settings[name.toLowerCase().replaceAll("-", "_")] = text!;
  }
  return settings;
}

/** Alpine's C library sorts by bytes, whatever the locale's name. */
function readLocale(container: Container): string {
  let locale = container.variable("LC_ALL", "LC_COLLATE", "LANG") ?? "en_US.utf8";
  const args = container.variable(...namesOf(container, "INITDB_ARGS")) ?? "";
  for (const [flag, value = ""] of readFlags(splitWords(args))) {
    if (flag === "--locale" || flag === "--lc-collate") locale = value;
    else if (flag === "--no-locale") locale = "C";
    else if (!/^(?:-E|--encoding)=utf-?8$/i.test(`${flag}=${value}`)) {
      container.ignore(`initdb ${flag}`);
    }
  }
  return container.tag.includes("alpine") && !/^(?:C|POSIX)$/.test(locale) ? "C.UTF-8" : locale;
}

function read(container: Container): ReturnType<Image["read"]> {
  const user = container.needed(...namesOf(container, "USER", "USERNAME")) ?? DEFAULT_NAME;
  const database = container.needed(...namesOf(container, "DB", "DATABASE")) ?? user;
  const passwordNames = namesOf(container, "PASSWORD");
  const password = container.needed(...passwordNames);
  const trust = container.variable("POSTGRES_HOST_AUTH_METHOD") === "trust" ||
    password === undefined && container.repository.startsWith("bitnami") &&
      container.variable("ALLOW_EMPTY_PASSWORD") === "yes";
  if (password === undefined && !trust) {
    container.fail(
      "the superuser needs a password: set POSTGRES_PASSWORD, or POSTGRES_HOST_AUTH_METHOD=trust",
      ...passwordNames,
    );
  }
  const { port, ...settings } = readSettings(container);
  const initScripts = container.mountedIn(INIT_FOLDER).filter((path) => SCRIPT.test(path));
  const major = /(?:^|-)pg(\d+)/.exec(container.tag) ?? /^(\d+)/.exec(container.tag);
  return {
    port: Number(port ?? container.integer("PGPORT", "POSTGRESQL_PORT_NUMBER") ?? DEFAULT_PORT),
    settings: {
      user,
      database,
      password,
      trust: trust || undefined,
      version: major ? Number(major[1]) : undefined,
      locale: readLocale(container),
      timeZone: container.variable("TZ", "POSTGRESQL_TIMEZONE"),
      settings: Object.keys(settings).length > 0 ? settings : undefined,
      initScripts: initScripts.length > 0 ? initScripts : undefined,
    },
  };
}

export const IMAGES: readonly Image[] = [{
  names: /^(?:postgres|(?:pgvector|ankane)\/pgvector|bitnami(?:legacy)?\/postgresql)$/,
  programs: /^postgres$/,
  dataFolders: /^\/(?:var\/lib\/postgres(?:ql)?|bitnami|data|pgdata)(?:\/|$)/,
  variables: /^POSTGRESQL_|^POSTGRES_INITDB_/,
  read,
}];

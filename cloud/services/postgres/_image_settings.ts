/** The settings that a container gives PostgreSQL: by flags, by files, and through `initdb`. */
import { isHarmless, refusedPartOf } from "../../../servers/common/postgres_harmless.ts";
import { versionHasSetting } from "../../../servers/common/postgres_settings.ts";
import { type Container, readFlags } from "../../image_settings/container.ts";
import { splitWords } from "../../compose_file/values.ts";
import { readConfigFile } from "./_config_file.ts";

type Values = Record<string, string>;

/** The short flags of `postgres`, as the settings that they stand for. A flag's value follows the `=`. */
const SHORT_FLAGS: Readonly<Values> = {
  "-B": "shared_buffers=",
  "-c": "",
  "-D": "data_directory=",
  "-e": "datestyle=euro",
  "-F": "fsync=off",
  "-h": "listen_addresses=",
  "-i": "listen_addresses=*",
  "-k": "unix_socket_directories=",
  "-l": "ssl=on",
  "-N": "max_connections=",
  "-p": "port=",
  "-S": "work_mem=",
};
/** These only make it log more. */
const LOG_FLAG = /^-[dEs]\d?$/;
/** Bitnami's variables after `POSTGRESQL_`, as the settings that they stand for. */
const BITNAMI_VARIABLES: Readonly<Values> = {
  CLIENT_MIN_MESSAGES: "client_min_messages",
  DEFAULT_TRANSACTION_ISOLATION: "default_transaction_isolation",
  MAX_CONNECTIONS: "max_connections",
  PASSWORD_ENCRYPTION: "password_encryption",
  SHARED_PRELOAD_LIBRARIES: "shared_preload_libraries",
  STATEMENT_TIMEOUT: "statement_timeout",
  WAL_LEVEL: "wal_level",
};
/** Debezium's image has these in its configuration file. */
const DEBEZIUM_SETTINGS: Readonly<Values> = {
  wal_level: "logical",
  max_wal_senders: "4",
  max_replication_slots: "4",
};
const BITNAMI_FOLDERS = ["/opt/bitnami/postgresql/conf", "/bitnami/postgresql/conf"];

/** The engine has these and shows them, but its log stays as it is. */
const LOG_SETTING =
  /^log(?:ging)?_(?!(?:statement|duration|min_(?:(?:duration|error)_statement|messages))$)/;
export const ON = /^(?:on|t|true|y|yes|1)$/i;

/** The flags of `initdb` for its files, and for logins inside the container. */
export const HARMLESS_INITDB_FLAG: RegExp =
  /^-[AdgknNsX]$|^--(?:auth(?:-host|-local)?|(?:no-)?data-checksums|no-?(?:sync|clean|instructions)|sync-method|waldir|wal-segsize|allow-group-access|debug|lc-messages)$/;
/** Those that stand for a setting. */
const INITDB_SETTINGS: Readonly<Values> = {
  "--lc-monetary": "lc_monetary=",
  "--lc-numeric": "lc_numeric=",
  "--lc-time": "lc_time=",
  "--text-search-config": "default_text_search_config=",
  "-T": "default_text_search_config=",
  "--set": "",
  "-c": "",
};

/** Adds `name=value`, and returns whether the text has that form. */
function assign(settings: Values, text: string): boolean {
  const { name, value } = /^\s*(?<name>[\w.-]+)=(?<value>.*)$/s.exec(text)?.groups ?? {};
  if (name !== undefined) settings[name.toLowerCase().replaceAll("-", "_")] = value!;
  return name !== undefined;
}

/** Reads `-c name=value`, `--name=value` and the short flags. */
function readCommandLine(container: Container): Values {
  const extra = container.isBitnami && container.needed("POSTGRESQL_EXTRA_FLAGS");
  const settings: Values = {};
  for (const [flag, value] of readFlags([...container.args, ...splitWords(extra || "")])) {
    // A value may be attached to a short flag, where `readFlags()` has split it at its `=`.
    const attached = [flag.slice(2), value].filter((part, index) =>
      index > 0 ? part !== undefined : part
    );
    const prefix = flag.startsWith("--") ? "" : SHORT_FLAGS[flag.slice(0, 2)];
    if (LOG_FLAG.test(flag)) container.ignore(flag);
    else if (prefix === undefined || !assign(settings, prefix + attached.join("="))) {
      container.refuse(`the argument ${flag}`);
    }
  }
  return settings;
}

/** Returns the mounted files that the server reads without being told to. */
function usualFiles(container: Container, dataFolder: string, version: number): string[] {
  if (container.isBitnami) {
    const files = BITNAMI_FOLDERS.flatMap((folder) => [
      `${folder}/postgresql.conf`,
      ...container.mounts.filesIn(`${folder}/conf.d`).filter((path) => path.endsWith(".conf")),
    ]);
    return files.filter((path) => container.mounted(path));
  }
  // `initdb` copies the sample. A file in a mounted data folder belongs to another server's data.
  const samples = [
    "/usr/share/postgresql",
    `/usr/share/postgresql/${version}`,
    "/usr/local/share/postgresql",
  ]
    .map((folder) => `${folder}/postgresql.conf.sample`);
  return [...samples, `${dataFolder}/postgresql.conf`].filter((path) => container.mounts.has(path));
}

/** Returns the settings of the command line over those of the configuration files, by lower-case names. */
export function readSettings(container: Container, dataFolder: string, version: number): Values {
  const { config_file: file, ...given } = readCommandLine(container);
  const files = file === undefined
    ? usualFiles(container, given["data_directory"] ?? dataFolder, version)
    : [container.resolve(file)];

  const hasOwnFile = container.repository === "debezium/postgres" && files.length === 0;
  const settings: Values = hasOwnFile ? { ...DEBEZIUM_SETTINGS } : {};
  for (const [name, setting] of container.isBitnami ? Object.entries(BITNAMI_VARIABLES) : []) {
    const value = container.variable(`POSTGRESQL_${name}`, `POSTGRES_${name}`);
    if (value !== undefined) settings[setting] = value;
  }
  return Object.assign(settings, ...files.map((path) => readConfigFile(container, path)), given);
}

/** Refuses the settings that clients would miss, and returns those that the server takes. */
export function checkSettings(
  container: Pick<Container, "notes" | "ignore" | "refuse" | "fail">,
  settings: Values,
  version: number,
): Values {
  if (Number(settings["max_prepared_transactions"]) > 0) {
    container.notes.add(
      "PREPARE TRANSACTION works only in servers for tests, which are in memory",
    );
  }

  const taken: Values = {};
  for (const [name, value] of Object.entries(settings)) {
    // The server refuses the names that no version has.
    if (versionHasSetting(version, name) === false) {
      container.fail(`version ${version} has no setting ${name}`);
    }

    const refused = refusedPartOf(name, value);
    if (refused !== undefined) container.refuse(refused);
    if (isHarmless(name, version)) container.ignore(name);
    else taken[name] = value;
    if (LOG_SETTING.test(name)) container.ignore(name);
  }
  return taken;
}

/** Returns the name of the collation that has an ICU locale's order, such as `en-US-x-icu`. */
function icuNameOf(locale: string): string {
  const tag = locale.replace(/\.[\w-]+$/, "").replaceAll("_", "-");
  return /^(?:C|POSIX)$/.test(tag) ? locale : `${tag}-x-icu`;
}

/** Returns the locales by which `initdb` with these arguments would order and classify letters, and its settings. */
export function readInitdb(
  container: Container,
  args = "",
): { locale: string; ctype: string; isIcu: boolean; settings: Values } {
  const locales: Values = {};
  const settings: Values = {};
  for (const [flag, value = ""] of readFlags(splitWords(args))) {
    if (/^--(?:(?:icu-|builtin-)?locale|lc-collate|lc-ctype|locale-provider)$/.test(flag)) {
      locales[flag] = value;
    } else if (flag === "--no-locale") locales["--locale"] = "C";
    else if (Object.hasOwn(INITDB_SETTINGS, flag)) assign(settings, INITDB_SETTINGS[flag] + value);
    else if (HARMLESS_INITDB_FLAG.test(flag)) container.ignore(`initdb ${flag}`);
    else if (!/^(?:-E|--encoding)=?(?:utf-?8|unicode)=?$/i.test(`${flag}=${value}`)) {
      container.refuse(`initdb ${flag} ${value}`.trim());
    }
  }

  const provider = locales["--locale-provider"] ?? "libc";
  const locale = locales[provider === "libc" ? "--lc-collate" : `--${provider}-locale`] ??
    locales["--locale"] ?? container.variable("LC_ALL", "LC_COLLATE", "LANG") ?? "en_US.utf8";
  const ctype = locales["--lc-ctype"] ?? locales["--locale"] ??
    container.variable("LC_ALL", "LC_CTYPE", "LANG") ?? "en_US.utf8";
  const isIcu = provider === "icu";
  return { locale: isIcu ? icuNameOf(locale) : locale, ctype, isIcu, settings };
}

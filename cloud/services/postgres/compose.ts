/** PostgreSQL's images, after `docker-entrypoint.sh` of the official one, and Bitnami's variables. */
import type { Container, Image, Reading } from "../../image_settings/container.ts";
import { ComposeError } from "../../compose_file/compose_error.ts";
import { splitWords } from "../../compose_file/values.ts";
import { wantsInstalled } from "../../drivers/installed.ts";
import { noteRefusal } from "../../drivers/refusals.ts";
import type { Settings } from "../../stack/definition.ts";
import { bitnamiNames, bitnamiRoles, bitnamiRoleScripts, checkBitnami } from "./_bitnami.ts";
import { DEFAULT_NAME, FIRST_START_SETTINGS, POSTGRES } from "./definition.ts";
import { describe, FIRST_VERSIONED_FOLDER, majorVersionOf, RELATIVES } from "./_image_facts.ts";
import { readLoginRules } from "./_image_logins.ts";
import { checkSettings, readInitdb, readSettings } from "./_image_settings.ts";
import { readTls } from "./_image_tls.ts";

const DEFAULT_PORT = 5_432;
const IS_C = /^(?:C|POSIX)$/;
const INIT_FOLDER = "/docker-entrypoint-initdb.d";
/** The image leaves other files alone. */
const SCRIPT = /\.(?:sh|sql(?:\.(?:gz|xz|zst))?)$/;
/** For each major version that is older than the rule: the first minor one whose image needs a password. */
const FIRST_TO_NEED_PASSWORD: Readonly<Record<string, number>> = {
  "9.4": 26,
  "9.5": 21,
  "9.6": 17,
  "10": 12,
  "11": 7,
  "12": 2,
};

/** Returns the names of a variable in the official image and in Bitnami's, which takes both. */
function namesOf(container: Container, official: string, bitnami = official): string[] {
  return container.isBitnami ? bitnamiNames(bitnami, official) : [`POSTGRES_${official}`];
}

/** Returns the data folder that the variables give, and then others where the data may be. */
function usualDataPaths(container: Container): string[] {
  if (container.isBitnami) {
    const volume = container.variable("POSTGRESQL_VOLUME_DIR") ?? "/bitnami/postgresql";
    return [
      container.variable(...bitnamiNames("DATA_DIR"), "PGDATA") ?? `${volume}/data`,
      "/var/lib/postgresql/data",
    ];
  }
  const variable = container.variable("PGDATA");
  if (variable !== undefined) return [variable];

  // Version 18 has moved the folder, and many files with `latest` still mount the old one.
  const version = majorVersionOf(container);
  const paths = ["/var/lib/postgresql/data", `/var/lib/postgresql/${version}/docker`];
  return version < FIRST_VERSIONED_FOLDER ? [paths[0]!] : paths.toReversed();
}

function settingsOf(container: Container): Record<string, string> {
  return readSettings(container, usualDataPaths(container)[0]!, majorVersionOf(container));
}

function dataPaths(container: Container): string[] {
  const given = settingsOf(container)["data_directory"];
  return given === undefined ? usualDataPaths(container) : [given];
}

/** Alpine's C library sorts by bytes, whatever the locale's name. */
function isAlpine({ tag }: Container): boolean {
  return tag.includes("alpine");
}

function readVersion(container: Container): number | undefined {
  const version = majorVersionOf(container);
  if (POSTGRES.settings.version.rule.test(version)) return version;
  container.notes.add(`version ${version} is not available, so it runs as version 15`);
  return undefined;
}

/** The image's shell sorts names in its locale. */
function readScripts(container: Container, user: string): Settings {
  const compare = (a: string, b: string) => a.localeCompare(b, "en");
  const mounted = container.mountedIn(INIT_FOLDER, isAlpine(container) ? undefined : compare)
    .filter((path) => SCRIPT.test(path));
  const initScripts = [
    ...container.isBitnami ? bitnamiRoleScripts(container, user) : [],
    ...mounted,
  ];
  if (initScripts.length === 0) return {};
  const hasShell = initScripts.some((path) => path.endsWith(".sh"));
  const { mounts } = container;
  // Only a shell script counts as using all mounts.
  const initMounts = hasShell
    ? mounts.forServer()
    : Object.fromEntries(mounts.onThisMachine().map(({ target, path }) => [target, path]));
  return { initScripts, initEnv: container.environment(hasShell), initMounts };
}

/** Whether it is an official image that is so old that it trusts all clients if it has no password. */
function trustsByDefault({ repository, tag }: Container): boolean {
  const { major = "", minor } = /^(?<major>9\.\d|1\d)\.(?<minor>\d+)/.exec(tag)?.groups ?? {};
  return repository === "postgres" && Number(minor) < (FIRST_TO_NEED_PASSWORD[major] ?? 0);
}

/** Runs a check that only our engine needs, so that a test run can advise the installed program. */
function notingRefusal<Result>(check: () => Result): Result {
  try {
    return check();
  } catch (error) {
    // The advice after the semicolon is for every command.
    const isRefusal = error instanceof ComposeError && error.code === "unsupported";
    if (isRefusal) noteRefusal(POSTGRES, error.message.split("; ")[0]!);
    throw error;
  }
}

function read(container: Container): Reading {
  const user = container.needed(...namesOf(container, "USER", "USERNAME")) ?? DEFAULT_NAME;
  const database = container.needed(...namesOf(container, "DB", "DATABASE")) ?? user;
  const passwordNames = namesOf(container, "PASSWORD");
  const password = container.needed(...passwordNames);
  const trust = container.variable("POSTGRES_HOST_AUTH_METHOD") === "trust" ||
    password === undefined && trustsByDefault(container) ||
    password === undefined && container.repository.startsWith("bitnami") &&
      /^(?:yes|true|1)$/i.test(container.variable("ALLOW_EMPTY_PASSWORD") ?? "");
  if (password === undefined && !trust) {
    container.fail(
      "the superuser needs a password: set POSTGRES_PASSWORD, or POSTGRES_HOST_AUTH_METHOD=trust",
      ...passwordNames,
    );
  }
  if (container.isBitnami) checkBitnami(container);

  // An installed program takes the arguments and the settings as they are.
  const initdbArgs = container.variable(...namesOf(container, "INITDB_ARGS"));
  const installed = wantsInstalled() ? { initdbArgs: splitWords(initdbArgs ?? "") } : undefined;
  const initdb = notingRefusal(() => readInitdb(container, installed ? undefined : initdbArgs));
  const { port, data_directory: folder, hba_file: hbaFile, ...given } = settingsOf(container);
  const dataFolder = folder ?? usualDataPaths(container)[0]!;
  const ssl = readTls(container, { ...initdb.settings, ...given }, dataFolder);
  const settings = installed
    ? ssl.others
    : notingRefusal(() => checkSettings(container, ssl.others, majorVersionOf(container)));
  const hba = readLoginRules(container, { hbaFile, dataFolder, hasTls: ssl.tls !== undefined });
  const ofBitnami = (name: string) => container.isBitnami ? namesOf(container, name) : [];
  const isByBytes = isAlpine(container) && !initdb.isIcu && !IS_C.test(initdb.locale);
  const ownPort = Number(
    port ?? container.integer("PGPORT", ...ofBitnami("PORT_NUMBER")) ?? DEFAULT_PORT,
  );
  return {
    port: ownPort,
    authorityFile: ssl.authorityFile,
    installed: installed && { ...installed, port: ownPort },
    settings: {
      user,
      ...container.isBitnami && bitnamiRoles(container, user),
      database,
      password,
      trust: trust && hba === undefined || undefined,
      hba,
      tls: ssl.tls,
      version: installed ? undefined : readVersion(container),
      locale: isByBytes ? "C.UTF-8" : initdb.locale,
      ctype: initdb.ctype === initdb.locale && !IS_C.test(initdb.ctype) ? undefined : initdb.ctype,
      timeZone: container.variable(...ofBitnami("TIMEZONE"), "TZ"),
      settings: Object.keys(settings).length > 0 ? settings : undefined,
      ...readScripts(container, user),
    },
  };
}

export const IMAGES: readonly Image[] = [{
  names:
    /^(?:(?:debezium\/)?postgres|(?:pgvector|ankane)\/pgvector|bitnami(?:legacy)?\/postgresql)$/,
  relatives: RELATIVES,
  describe,
  programs: /^(?:postgres|run\.sh)$/,
  dataPaths,
  variables: /^POSTGRESQL_|^POSTGRES_INITDB_/,
  firstStartSettings: FIRST_START_SETTINGS,
  read,
}];

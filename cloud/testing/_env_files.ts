/** The addresses that tests may find in their variables, and in the env files that they load. */
import { existsSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import {
  type Address,
  findAddresses,
  isLocalHost,
  usualPortOf,
  type Variables,
} from "../compose/addresses.ts";
import { DENO_CONFIGS } from "../compose/deno_tasks.ts";
import { leniently } from "../compose_file/compose_error.ts";
import { Files } from "../compose_file/files.ts";
import { readEnvFile, VariableError } from "../compose_file/variables.ts";
import type { Step } from "./_steps.ts";

const ENV_FILE = /^\.env(?:[.-].+)?$|.\.env$/;
const ENV_OPTION = /^--env(?:-file(?:-if-exists)?)?=/;
/** Templates, and the files of other stages. */
const NOT_LOADED = /example|sample|template|dist|prod|staging|backup|\.bak$|\.old$/i;
/** Folders that have env files without being packages. */
const SETTINGS_FOLDER = /^(?:tests?|e2e|prisma|config|env)$/;
/** The endings of variables that name a kind of database, as in `DB_CONNECTION=mysql`. */
const DIALECT_WORDS = ["CONNECTION", "DIALECT", "TYPE", "CLIENT", "DRIVER", "ENGINE"];
const OTHER_DIALECT = /^(?:mysql2?|mariadb|mssql|mongodb)$/i;
/** One or two levels below the current folder. */
const NEAR_FOLDER = /^[^.][^\\/]*(?:[\\/][^\\/]+)?$/;
const MANIFESTS = ["package.json", ...DENO_CONFIGS];
const REDIS_WORD = /redis|valkey|keydb/i;
/** A path, by itself or in a URL such as `redis+unix:///run/cache.sock?db=1`. */
const SOCKET_PATH = /^(?:[\w+]+:(?:\/\/(?:[^/@]*@)?)?)?(?<path>[^?]+\.sock(?:et)?)(?:\?|$)/;

export const USER_SOURCE = "your environment";

/** An address in one of the places from which tests get variables. */
export interface Mention extends Address {
  readonly source: string;
  /** Whether it is in an env file, whose loader would have to replace a variable that is set. */
  readonly isHidden?: boolean;
}

/** Lists the addresses in variables. A bare port gets the protocol that its neighbour names. */
export function listAddresses(variables: Variables): Address[] {
  return findAddresses(variables).map((address) => {
    const dialect = DIALECT_WORDS.map((word) => variables[address.name.replace(/PORT$/, word)])
      .find((value) => OTHER_DIALECT.test(value ?? ""));
    return dialect === undefined ? address : { ...address, usualPort: usualPortOf(dialect) };
  });
}

/** Tells whether a file is in the current folder, above it, in a package, or among the settings. */
function isNearby(path: string): boolean {
  const folder = dirname(path);
  if (/^\.\.?$/.test(basename(folder))) return true;
  const isPackage = (folder: string) => MANIFESTS.some((name) => existsSync(join(folder, name)));
  return NEAR_FOLDER.test(folder) && isPackage(".") &&
    (SETTINGS_FOLDER.test(basename(folder)) || isPackage(folder));
}

/** Lists the env files among a step's words. */
function listNamedFiles({ words, folder }: Step): string[] {
  return words.filter((word) => ENV_OPTION.test(word) || ENV_FILE.test(word.replace(/^.*[=/]/, "")))
    .map((word) => relative(".", resolve(folder, word.replace(/^.*=/, ""))));
}

/** Reads a line at a time, since loaders pass over a line that they do not understand. */
export function readVariables(path: string): Variables {
  const text = leniently(() => new Files(".").readText(path)) ?? "";
  const variables = new Map<string, string>();

  for (const line of text.split("\n")) {
    try {
      readEnvFile(line.trim(), { get: () => undefined, onUnset() {} }, variables);
    } catch (error) {
      if (!(error instanceof VariableError)) throw error;
    }
  }
  return Object.fromEntries(variables);
}

/** Tells whether a path is named like an env file that tests may load. */
export function isLoadedEnvFile(path: string): boolean {
  return ENV_FILE.test(basename(path)) && !NOT_LOADED.test(basename(path));
}

/** Lists the nearby env files that tests may load, and those that steps name. */
export function listEnvFiles(steps: readonly Step[], files: readonly string[]): string[] {
  const nearby = files.filter(isLoadedEnvFile).filter(isNearby);
  return [...new Set([...nearby, ...steps.flatMap(listNamedFiles)])];
}

/** Lists the Unix sockets that the command's variables, its steps or the nearby env files give to Redis. */
export function listRedisSockets(
  env: Variables,
  steps: readonly Step[],
  files: readonly string[],
): string[] {
  const sources = [
    env,
    ...steps.map(({ assigned }) => assigned),
    ...listEnvFiles(steps, files).map(readVariables),
  ];
  return sources.flatMap((variables) => Object.entries(variables)).flatMap(([name, value]) => {
    const path = REDIS_WORD.test(`${name} ${value}`) && SOCKET_PATH.exec(value)?.groups?.["path"];
    return path ? resolve(path) : [];
  });
}

/**
 * Lists the local addresses in the command's variables, in its steps, and in the nearby env files.
 *
 * @param overriding The variables that win over the services' own, by their sources.
 */
export function listMentions(
  env: Variables,
  overriding: Readonly<Record<string, Variables>>,
  steps: readonly Step[],
  files: readonly string[],
): Mention[] {
  const sourceOf = (name: string) =>
    Object.keys(overriding).findLast((source) => name in overriding[source]!) ?? USER_SOURCE;
  // npm passes the texts of scripts on, and groundwork its own settings.
  const mentions: Mention[] = listAddresses(env)
    .filter(({ name }) => !/^(?:npm_|GROUNDWORK_)/.test(name))
    .map((address) => ({ ...address, source: sourceOf(address.name) }));

  for (const { env, assigned, source } of steps) {
    if (Object.keys(assigned).length === 0) continue;
    const addresses = listAddresses(env).filter(({ name }) => name in assigned);
    mentions.push(...addresses.map((address) => ({ ...address, source })));
  }

  const named = steps.flatMap(listNamedFiles);
  for (const source of listEnvFiles(steps, files)) {
    const variables = readVariables(source);
    const added = listAddresses({ ...variables, ...env }).filter(({ name }) => !(name in env));
    const hidden = listAddresses({ ...env, ...variables })
      .filter(({ name }) => name in env && name in variables);
    mentions.push(
      ...added.map((address) => ({ ...address, source })),
      // A script that names the file may well read it with `source`, which replaces variables.
      ...hidden.map((address) => ({ ...address, source, isHidden: !named.includes(source) })),
    );
  }
  return mentions.filter(({ host }) => isLocalHost(host));
}

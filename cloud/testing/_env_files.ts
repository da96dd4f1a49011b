/** The addresses that tests may find in their variables, and in the env files that they load. */
import { existsSync } from "node:fs";
import { basename, join, relative } from "node:path";
import {
  type Address,
  findAddresses,
  isLocalHost,
  usualPortOf,
  type Variables,
} from "../compose/addresses.ts";
import { leniently } from "../compose_file/compose_error.ts";
import { Files } from "../compose_file/files.ts";
import { readEnvFile, VariableError } from "../compose_file/variables.ts";
import { entriesOf, foldersAbove, subfoldersOf } from "./_project_files.ts";
import type { Step } from "./_steps.ts";

const ENV_FILE = /^\.env(?:[.-].+)?$|.\.env$/;
/** Templates, and the files of other stages. */
const NOT_LOADED = /example|sample|template|dist|prod|staging|backup|\.bak$|\.old$/i;
/** Folders that have env files without being packages. */
const SETTINGS_FOLDER = /^(?:tests?|e2e|prisma|config|env)$/;
/** The endings of variables that name a kind of database, as in `DB_CONNECTION=mysql`. */
const DIALECT_WORDS = ["CONNECTION", "DIALECT", "TYPE", "CLIENT", "DRIVER", "ENGINE"];
const OTHER_DIALECT = /^(?:mysql2?|mariadb|mssql|mongodb)$/i;
const MAX_DEPTH = 2;
const MAX_FOLDERS = 500;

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

/** Returns the packages of a workspace, and the usual folders of settings. */
function foldersBelow(): string[] {
  const isPackage = (folder: string) => existsSync(join(folder, "package.json"));
  const found: string[] = [];

  let level = isPackage(".") ? ["."] : [];
  for (let depth = 0; depth < MAX_DEPTH; depth++) {
    level = level.flatMap(subfoldersOf).slice(0, MAX_FOLDERS);
    found.push(...level);
  }
  return found.filter((folder) => SETTINGS_FOLDER.test(basename(folder)) || isPackage(folder));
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

/**
 * Lists the local addresses in the command's variables, in its steps, and in the nearby env files.
 *
 * @param overriding The variables that win over the services' own, by their sources.
 */
export function listMentions(
  env: Variables,
  overriding: Readonly<Record<string, Variables>>,
  steps: readonly Step[],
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

  const named = steps.flatMap(({ words }) => words).map((word) => word.replace(/^.*=/, ""))
    .filter((path) => ENV_FILE.test(basename(path))).map((path) => relative(".", path));
  const nearby = [".", ...foldersAbove(), ...foldersBelow()]
    .flatMap((folder) => entriesOf(folder).map(({ name }) => join(folder, name)));
  for (const source of new Set([...nearby.filter(isLoadedEnvFile), ...named])) {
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

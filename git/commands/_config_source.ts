/**
 * The places that `git config` reads settings from, and writes them to.
 *
 * @module
 */
import { type ByteString, toByteString } from "../_bytes.ts";
import { readTextIfAny, stat } from "../_files.ts";
import {
  Config,
  type ConfigEntry,
  type ConfigScope,
  type ConfigSource,
  readConfigText,
} from "../config.ts";
import { configPaths, includeFacts, loadConfig } from "../repository/config_files.ts";
import { readBlob } from "../objects/object_store.ts";
import { die } from "../verbs/context.ts";
import { listWorktrees } from "../worktree/worktree_list.ts";
import type { Options } from "../verbs/option_parser.ts";
import type { Cli } from "./cli.ts";

/** A place that has settings. */
export interface SettingsPlace {
  /** With `mustExist`, a missing file is an error. */
  read(mustExist?: boolean): Config;
  /** The file that takes changes. Fails if there is none. */
  writable(): ByteString;
}

/** The repository's file, by a relative path if the command started beside `.git`. */
export function localFile({ repo: { paths }, startDirectory }: Cli): ByteString {
  const isBeside = paths.workTree === startDirectory &&
    paths.commonDir === `${startDirectory}/.git`;
  return `${isBeside ? ".git" : paths.commonDir}/config`;
}

function parsed(cli: Cli, o: Options, texts: readonly [ByteString, ConfigSource][]): Config {
  const entries: ConfigEntry[] = [];
  const includes = o.flag("includes");
  const paths = includes ? cli.findRepository()?.paths : undefined;
  const context = { ...includeFacts(cli.env, paths), includes };
  for (const [text, source] of texts) readConfigText(text, source, context, entries);
  return new Config(entries);
}

/** Files that are read together. Changes go to the last that exists, or else to the last. */
function inFiles(
  cli: Cli,
  o: Options,
  scope: ConfigScope,
  paths: readonly ByteString[],
  shown?: ByteString,
): SettingsPlace {
  const last = paths.at(-1) ?? die("Cannot find the user's settings: set HOME");
  return {
    read(mustExist) {
      const texts = paths.flatMap((path): [ByteString, ConfigSource][] => {
        const text = readTextIfAny(path);
        return text === undefined
          ? []
          : [[text, { scope, originType: "file", origin: shown ?? path, path }]];
      });
      if (mustExist && texts.length === 0) {
        die(`Cannot read '${shown ?? last}': the file is missing`);
      }
      return parsed(cli, o, texts);
    },
    writable: () => paths.findLast((path) => stat(path)) ?? last,
  };
}

function inBytes(
  cli: Cli,
  o: Options,
  originType: string,
  origin: ByteString,
  bytes: () => Uint8Array,
): SettingsPlace {
  return {
    read: () => parsed(cli, o, [[toByteString(bytes()), { scope: "command", originType, origin }]]),
    writable: () =>
      die("Only settings in a file can be changed, not those of a blob or of standard input"),
  };
}

function inNamedFile(cli: Cli, o: Options, name: ByteString): SettingsPlace {
  return name === "-"
    ? inBytes(cli, o, "stdin", "", () => cli.readStdin())
    : inFiles(cli, o, "command", [cli.fileArgument(name)], name);
}

function inBlob(cli: Cli, o: Options): SettingsPlace {
  const name = o.text("blob")!;
  return inBytes(cli, o, "blob", name, () => readBlob(cli.repo.objects, cli.revision(name)));
}

/** Every source that other commands read. Changes go to the repository. */
function everywhere(cli: Cli, o: Options): SettingsPlace {
  const { env: environment, global: { overrides } } = cli;
  const paths = cli.findRepository()?.paths;
  return {
    read: () =>
      o.negated("includes")
        ? loadConfig({ environment, paths, overrides, includes: false })
        : cli.config,
    writable: () =>
      paths ? localFile(cli) : die("There is no repository here; pass --global or --file"),
  };
}

/** The file whose settings hold for this worktree alone. */
function worktreeFile(cli: Cli): ByteString {
  const isShared = !cli.repo.config.bool("extensions.worktreeconfig");
  if (isShared && listWorktrees(cli.repo).some(({ id }) => id)) {
    die("The worktrees share their settings; turn on extensions.worktreeConfig to use --worktree");
  }
  return isShared ? localFile(cli) : cli.gitPath("config.worktree");
}

/** The places, by the option that chooses each. */
const PLACES = new Map<string, (cli: Cli, o: Options) => SettingsPlace>([
  ["blob", inBlob],
  ["file", (cli, o) => inNamedFile(cli, o, o.text("file")!)],
  ["global", (cli, o) => inFiles(cli, o, "global", configPaths(cli.env).global)],
  ["local", (cli, o) => inFiles(cli, o, "local", [localFile(cli)])],
  [
    "system",
    (cli, o) => inFiles(cli, o, "system", [cli.env.get("GIT_CONFIG_SYSTEM") ?? "/etc/gitconfig"]),
  ],
  ["worktree", (cli, o) => inFiles(cli, o, "worktree", [worktreeFile(cli)])],
]);

/** The options of a command line that choose a place. */
export function placeOptions(o: Options): string[] {
  return [...PLACES.keys()].filter((name) => o.flag(name));
}

/** Opens the place that a command line chooses. */
export function settingsPlace(cli: Cli, o: Options): SettingsPlace {
  const [option] = placeOptions(o);
  if (option !== undefined) return PLACES.get(option)!(cli, o);

  const named = cli.env.get("GIT_CONFIG");
  return named === undefined ? everywhere(cli, o) : inNamedFile(cli, o, named);
}

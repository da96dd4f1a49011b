/**
 * The sources of settings, in the order of their precedence: files, the environment and `git -c`.
 *
 * @module
 */
import { type ByteString, trimSpace } from "../_bytes.ts";
import { absolutePath, isOutOfReach, readTextIfAny, realPath } from "../_files.ts";
import { NO_ENVIRONMENT } from "./git_directory.ts";
import {
  canonicalKey,
  Config,
  type ConfigEntry,
  type ConfigScope,
  type IncludeContext,
  isRemoteUrlKey,
  readConfigText,
  readOverrides,
} from "../config.ts";
import { GitError } from "../errors.ts";
import type { Environment } from "../ident.ts";
import type { RepositoryPaths } from "../repository.ts";
import { splitWords } from "../system/program.ts";

/** The options of {@linkcode loadConfig}. */
export interface LoadConfigOptions {
  environment?: Environment;
  paths?: RepositoryPaths | undefined;
  overrides?: readonly (readonly [ByteString, ByteString | undefined])[];
  includes?: boolean;
  /** Take every `includeIf "hasconfig:…"` for true. */
  collecting?: boolean;
}

function collectRemoteUrls(options: LoadConfigOptions): ByteString[] {
  return loadConfig({ ...options, collecting: true }).entries
    .flatMap(({ key, value }) => isRemoteUrlKey(key) && value !== undefined ? [value] : []);
}

/** Paths of the configuration files outside repositories. */
export function configPaths(
  environment: Environment,
): { system: ByteString | undefined; global: ByteString[] } {
  const home = environment.get("HOME");
  const noSystem = /^(1|true|yes|on)$/i.test(environment.get("GIT_CONFIG_NOSYSTEM") ?? "");
  const system = noSystem
    ? undefined
    : environment.get("GIT_CONFIG_SYSTEM") ?? (Deno.build.os === "windows"
      ? `${environment.get("ProgramFiles") ?? "C:/Program Files"}/Git/etc/gitconfig`
      : "/etc/gitconfig");
  const forced = environment.get("GIT_CONFIG_GLOBAL");
  if (forced !== undefined) return { system, global: forced === "" ? [] : [forced] };
  const xdg = environment.get("XDG_CONFIG_HOME") ||
    (home === undefined ? undefined : `${home}/.config`);
  const global: ByteString[] = [];
  if (xdg !== undefined) global.push(`${xdg}/git/config`);
  if (home !== undefined) global.push(`${home}/.gitconfig`);
  return { system, global };
}

/** The absolute path of a Git directory, through the symbolic links of `PWD` if it is right there. */
function asEntered(gitDir: ByteString, environment: Environment): ByteString {
  const entered = environment.get("PWD");
  const path = absolutePath(gitDir);
  if (!entered || path === `${entered}/.git` || isOutOfReach(entered)) return path;

  const real = realPath(entered);
  const suffix = ["/.git", ""].find((suffix) => real + suffix === path);
  return suffix === undefined ? path : entered + suffix;
}

/** The facts about a user and a repository that `includeIf` can ask for. */
export function includeFacts(
  environment: Environment,
  paths: RepositoryPaths | undefined,
): IncludeContext {
  return {
    gitDir: paths && asEntered(paths.gitDir, environment),
    home: environment.get("HOME"),
    branch: (): ByteString | undefined => {
      const text = paths === undefined ? undefined : readTextIfAny(`${paths.gitDir}/HEAD`);
      return text?.startsWith("ref: refs/heads/") ? trimSpace(text.slice(16)) : undefined;
    },
  };
}

/** Reads system, global, repository, worktree and command-line settings. */
export function loadConfig(options: LoadConfigOptions = {}): Config {
  const environment = options.environment ?? NO_ENVIRONMENT;
  const entries: ConfigEntry[] = [];
  const paths = options.paths;
  let urls: ByteString[] | undefined;
  const context: IncludeContext = {
    ...includeFacts(environment, paths),
    includes: options.includes ?? true,
    remoteUrls: () => urls ??= collectRemoteUrls(options),
    collecting: options.collecting ?? false,
  };
  const top = paths?.workTree;
  const read = (path: ByteString, scope: ConfigScope): void => {
    const text = readTextIfAny(path);
    if (text === undefined) return;
    // Files of the worktree's own `.git` are named as from the top.
    const origin = top !== undefined && path.startsWith(`${top}/.git/`)
      ? path.slice(top.length + 1)
      : path;
    readConfigText(text, { scope, originType: "file", origin, path }, context, entries);
  };
  const { system, global } = configPaths(environment);
  if (system !== undefined && !isOutOfReach(system)) read(system, "system");
  for (const path of global) if (!isOutOfReach(path)) read(path, "global");
  if (paths !== undefined) {
    read(`${paths.commonDir}/config`, "local");
    const extension = entries.findLast((entry) => entry.key === "extensions.worktreeconfig");
    if (extension !== undefined && /^(true|1|yes|on)$/i.test(extension.value ?? "true")) {
      read(`${paths.gitDir}/config.worktree`, "worktree");
    }
  }
  readOverrides(
    [...environmentOverrides(environment), ...options.overrides ?? []],
    context,
    entries,
  );
  return new Config(entries);
}

type Override = [key: ByteString, value: ByteString | undefined];

/** A word in a shell's single quotes, which only `\'` and `\!` interrupt. */
const QUOTED = String.raw`'[^']*'(?:\\['!]'[^']*')*`;
/** `'key'='value'`, `'key'=`, or both parts in one word. Anything else matches without a key. */
const PARAMETER = new RegExp(`(?<key>${QUOTED})(?:=(?<value>${QUOTED}|))?(?= |$)|[^ ]`, "g");

/** The settings that `git -c` hands down to other programs. */
function inheritedOverrides(environment: Environment): Override[] {
  const text = environment.get("GIT_CONFIG_PARAMETERS") ?? "";
  return Array.from(text.matchAll(PARAMETER), ({ groups }): Override => {
    const { key, value } = groups!;
    if (key === undefined) throw new GitError("invalid", "GIT_CONFIG_PARAMETERS is malformed");

    const word = splitWords(key)[0]!;
    return value === undefined ? splitAssignment(word) : [word, splitWords(value)[0]];
  });
}

/** The settings in pairs of numbered variables. */
function numberedOverrides(environment: Environment): Override[] {
  const count = environment.get("GIT_CONFIG_COUNT") || "0";
  const wanted = /^\s*\d+$/.test(count) ? Number(count) : NaN;

  const pairs: Override[] = [];
  while (pairs.length < wanted) {
    const [key, value] = ["KEY", "VALUE"].map((part) =>
      environment.get(`GIT_CONFIG_${part}_${pairs.length}`)
    );
    if (key === undefined || value === undefined) break;
    pairs.push([key, value]);
  }
  if (pairs.length === wanted) return pairs;

  throw new GitError(
    "invalid",
    `GIT_CONFIG_COUNT is '${count}', which is not the number of pairs of GIT_CONFIG_KEY_n and ` +
      "GIT_CONFIG_VALUE_n, counted from 0",
  );
}

/** Settings in `GIT_CONFIG_COUNT` and `GIT_CONFIG_PARAMETERS`. Throws `GitError` ("invalid"). */
function environmentOverrides(environment: Environment): Override[] {
  const overrides = [...numberedOverrides(environment), ...inheritedOverrides(environment)];
  return overrides.map(([key, value]) => [overrideKey(key), value]);
}

/** Splits `KEY=VALUE`, or a lone key. */
export function splitAssignment(text: ByteString): Override {
  const at = text.indexOf("=");
  return at < 0 ? [text, undefined] : [text.slice(0, at), text.slice(at + 1)];
}

function overrideKey(key: ByteString): ByteString {
  try {
    return canonicalKey(trimSpace(key));
  } catch (error) {
    throw error instanceof GitError ? new GitError("invalid", error.message) : error;
  }
}

/** The value of a setting in the repository's own file. */
export function localValue(config: Config, key: ByteString): ByteString | undefined {
  return config.entries.findLast((entry) => entry.key === key && entry.scope === "local")?.value;
}

/** Whether the settings are those of a partial clone. */
export function hasPromisor({ entries }: Config): boolean {
  return entries.some(({ key, value }) =>
    key === "extensions.partialclone" || (/^remote\..*\.promisor$/.test(key) && value !== "false")
  );
}

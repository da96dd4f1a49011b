/**
 * The sources of settings, in the order of their precedence: files, the environment and `git -c`.
 *
 * @module
 */
import { type ByteString, trimSpace } from "./_bytes.ts";
import { absolutePath, isAbsolute, readTextIfAny } from "./_files.ts";
import { NO_ENVIRONMENT } from "./_git_directory.ts";
import {
  Config,
  type ConfigEntry,
  type ConfigScope,
  expandHome,
  type IncludeContext,
  isRemoteUrlKey,
  readConfigText,
} from "./config.ts";
import { GitError } from "./errors.ts";
import type { Environment } from "./ident.ts";
import type { RepositoryPaths } from "./repository.ts";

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

/** Reads system, global, repository, worktree and command-line settings. */
export function loadConfig(options: LoadConfigOptions = {}): Config {
  const environment = options.environment ?? NO_ENVIRONMENT;
  const entries: ConfigEntry[] = [];
  const paths = options.paths;
  let urls: ByteString[] | undefined;
  const context: IncludeContext = {
    gitDir: paths === undefined ? undefined : absolutePath(paths.gitDir),
    home: environment.get("HOME"),
    includes: options.includes ?? true,
    branch: (): ByteString | undefined => {
      const text = paths === undefined ? undefined : readTextIfAny(`${paths.gitDir}/HEAD`);
      return text?.startsWith("ref: refs/heads/") ? trimSpace(text.slice(16)) : undefined;
    },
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
  if (system !== undefined) read(system, "system");
  for (const path of global) read(path, "global");
  if (paths !== undefined) {
    read(`${paths.commonDir}/config`, "local");
    const extension = entries.findLast((entry) => entry.key === "extensions.worktreeconfig");
    if (extension !== undefined && /^(true|1|yes|on)$/i.test(extension.value ?? "true")) {
      read(`${paths.gitDir}/config.worktree`, "worktree");
    }
  }
  for (const [key, value] of environmentOverrides(environment)) {
    pushOverride(entries, key, value, context);
  }
  for (const [key, value] of options.overrides ?? []) pushOverride(entries, key, value, context);
  return new Config(entries);
}

function pushOverride(
  entries: ConfigEntry[],
  key: ByteString,
  value: ByteString | undefined,
  context: IncludeContext,
): void {
  entries.push({ key, value, scope: "command", originType: "command line", origin: "", line: 0 });
  if (key === "include.path" && context.includes && value !== undefined) {
    const path = expandHome(value, context.home);
    if (!isAbsolute(path)) {
      throw new GitError("invalid", "Only a file can include another by a relative path");
    }
    const text = readTextIfAny(path);
    if (text !== undefined) {
      readConfigText(
        text,
        { scope: "command", originType: "file", origin: path },
        context,
        entries,
        1,
      );
    }
  }
}

/** Settings in `GIT_CONFIG_COUNT` and `GIT_CONFIG_PARAMETERS`. Throws `GitError` ("invalid"). */
export function environmentOverrides(
  environment: Environment,
): [ByteString, ByteString | undefined][] {
  const out: [ByteString, ByteString | undefined][] = [];
  const parameters = environment.get("GIT_CONFIG_PARAMETERS");
  const countText = environment.get("GIT_CONFIG_COUNT");
  if (countText !== undefined && countText !== "") {
    if (!/^\s*\d+$/.test(countText)) {
      throw new GitError("invalid", "GIT_CONFIG_COUNT must be a number");
    }
    const count = Number(countText);
    if (count > 0x7fffffff) throw new GitError("invalid", "GIT_CONFIG_COUNT is too large");
    for (let i = 0; i < count; i++) {
      const key = environment.get(`GIT_CONFIG_KEY_${i}`);
      const value = environment.get(`GIT_CONFIG_VALUE_${i}`);
      if (key === undefined) {
        throw new GitError(
          "invalid",
          `GIT_CONFIG_KEY_${i} is not set, but GIT_CONFIG_COUNT includes it`,
        );
      }
      if (value === undefined) {
        throw new GitError(
          "invalid",
          `GIT_CONFIG_VALUE_${i} is not set, but GIT_CONFIG_COUNT includes it`,
        );
      }
      out.push([overrideKey(key), value]);
    }
  }
  if (parameters !== undefined) {
    let at = 0;
    const bogus = (): GitError => new GitError("invalid", "GIT_CONFIG_PARAMETERS is malformed");
    const word = (): string => {
      if (parameters[at] !== "'") throw bogus();
      let text = "";
      for (;;) {
        const end = parameters.indexOf("'", at + 1);
        if (end < 0) throw bogus();
        text += parameters.slice(at + 1, end);
        at = end + 1;
        if (
          parameters[at] === "\\" && (parameters[at + 1] === "'" || parameters[at + 1] === "!") &&
          parameters[at + 2] === "'"
        ) {
          text += parameters[at + 1];
          at += 2;
          continue;
        }
        return text;
      }
    };
    while (at < parameters.length) {
      while (parameters[at] === " ") at++;
      if (at >= parameters.length) break;
      const first = word();
      if (parameters[at] === "=") {
        at++;
        if (at >= parameters.length || parameters[at] === " ") {
          out.push([overrideKey(first), undefined]);
        } else out.push([overrideKey(first), word()]);
      } else if (at >= parameters.length || parameters[at] === " ") {
        const equals = first.indexOf("=");
        if (equals < 0) out.push([overrideKey(first), undefined]);
        else out.push([overrideKey(first.slice(0, equals)), first.slice(equals + 1)]);
      } else throw bogus();
    }
  }
  return out;
}

function overrideKey(key: ByteString): ByteString {
  const trimmed = trimSpace(key);
  if (trimmed === "") throw new GitError("invalid", "A setting has no key");
  const last = trimmed.lastIndexOf(".");
  const first = trimmed.indexOf(".");
  if (last <= 0) throw new GitError("invalid", `Cannot read a setting from '${trimmed}'`);
  if (!/^[A-Za-z0-9-]+(\..*)?\.[A-Za-z][A-Za-z0-9-]*$/s.test(trimmed)) {
    throw new GitError("invalid", `The key '${trimmed}' has a character that is not allowed`);
  }
  return trimmed.slice(0, first).toLowerCase() + trimmed.slice(first, last) +
    trimmed.slice(last).toLowerCase();
}

/** The value of a setting in the repository's own file. */
export function localValue(config: Config, key: ByteString): ByteString | undefined {
  return config.entries.findLast((entry) => entry.key === key && entry.scope === "local")?.value;
}

/** Many scripts set `NODE_OPTIONS` themselves. A `node` of ours, first on the `PATH`, adds the preload again. */
import { basename, delimiter, dirname, isAbsolute, join } from "node:path";
import { accessSync, mkdtempSync, writeFileSync } from "./real_files.ts";
import { isRestricted, mentionsPermission, withPreload } from "./variables.ts";

const { process } = globalThis;

const EXECUTABLE = 1;
const NODE_NAME = /^node(?:js|\.exe)?$/;
/** Has a line for each variable whose name a shell refuses, such as `db.host`. */
const DROPPED_VARIABLE = "GROUNDWORK_DROPPED";
/** Stands for a line break in a value there. */
const RECORD_SEPARATOR = "\x1e";
/** Hides a wrapper's folder in the `PATH`, where a version manager's `node` would find it and call it back. */
const HIDDEN = ".hidden";

/** The settings of a preload's wrappers. */
export interface WrapperSettings {
  /** The preload's folder, in which each wrapper gets its own. */
  readonly folder: string;
  /** The words of `NODE_OPTIONS` that load the preload. */
  readonly nodeOption: string;
  /** The word that loads `inline.ts` instead. */
  readonly inlineOption?: string | undefined;
  /** Whether a shell script of the project turns on the permission model. */
  readonly hasRestrictedScript?: boolean;
}

function quote(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}

function hasNode(folder: string): boolean {
  try {
    accessSync(join(folder, "node"), EXECUTABLE);
    return true;
  } catch {
    return false;
  }
}

function scriptOf(
  node: string,
  ownFolder: string,
  { folder, nodeOption, inlineOption }: WrapperSettings,
): string {
  const option = quote(nodeOption);
  const entry = quote(`:${ownFolder}:`);
  // Debian's shell does not pass such variables on, but Linux still shows them.
  const keepDropped = `export ${DROPPED_VARIABLE}="$${DROPPED_VARIABLE}
$({ export LC_ALL=C; command -p tr '\\0\\n' '\\n\\036' </proc/$$/environ |
  command -p grep -av '^[A-Za-z_][A-Za-z0-9_]*='; } 2>/dev/null)"`;
  const replaceInline = `replace_inline() {
  case "$NODE_OPTIONS" in *"$1"*)
    NODE_OPTIONS=\${NODE_OPTIONS%%"$1"*}${option}\${NODE_OPTIONS##*"$1"} ;; esac
}`;

  return `#!/bin/sh
${inlineOption === undefined ? "" : `${replaceInline}\nreplace_inline ${quote(inlineOption)}`}
case "$NODE_OPTIONS" in *${option}*) ;;
*) export NODE_OPTIONS=${option}" $NODE_OPTIONS" ;; esac
${process.platform === "linux" ? keepDropped : ""}
has_permissions() {
  case " $NODE_OPTIONS " in *" --permission "* | *" --experimental-permission "*) return 0 ;; esac
  while [ "\${1#-}" != "$1" ] && [ "$1" != -- ]; do
    case "$1" in --permission | --experimental-permission) return 0 ;; esac
    shift
  done
  return 1
}
if has_permissions "$@"; then set -- ${quote(`--allow-fs-read=${folder}/*`)} "$@"; fi
PATH=":$PATH:"
while [ "\${PATH#*${entry}}" != "$PATH" ]; do
  PATH=\${PATH%%${entry}*}${quote(`:${ownFolder}${HIDDEN}:`)}\${PATH#*${entry}}
done
PATH=\${PATH#:}
PATH=\${PATH%:}
exec ${quote(node)} "$@"
`;
}

/** Writes the wrapper of the `node` in a folder, and returns its own folder. */
function writeWrapper(original: string, settings: WrapperSettings): string {
  const folder = mkdtempSync(join(settings.folder, "bin-"));
  const script = scriptOf(join(original, "node"), folder, settings);
  writeFileSync(join(folder, "node"), script, { mode: 0o700 });
  return folder;
}

/** Returns a `PATH` that begins with a wrapper of its `node`, if it has one. */
export function withWrapper(path: string, settings: WrapperSettings): string {
  const original = path.split(delimiter).find(hasNode);
  return original === undefined ? path : `${writeWrapper(original, settings)}${delimiter}${path}`;
}

/**
 * Returns a function that wraps a `node` which has been put before our wrapper in a `PATH`. Yarn 1 does that
 * for each script, and npm for a project that depends on the package `node`.
 */
export function createRewrapper(settings: WrapperSettings): (path: string) => string {
  const wrappers = new Map<string, string>();

  return (path) => {
    const folders = path.split(delimiter);
    const ours = folders.findIndex((folder) => dirname(folder) === settings.folder);
    const first = folders.slice(0, Math.max(ours, 0))
      .findIndex((folder) => isAbsolute(folder) && hasNode(folder));
    if (first < 0) return path;

    const original = folders[first]!;
    try {
      if (!wrappers.has(original)) wrappers.set(original, writeWrapper(original, settings));
    } catch {
      // The run has ended, or this process may not write files.
      return path;
    }
    folders.splice(first, 0, wrappers.get(original)!);
    return folders.join(delimiter);
  };
}

/** Gives this process the variables that a wrapper has got: its `PATH`, and those that its shell has dropped. */
export function restoreVariables({ folder }: WrapperSettings): void {
  const path = process.env["PATH"];
  if (path?.includes(HIDDEN)) {
    const isHidden = (entry: string) => dirname(entry) === folder && entry.endsWith(HIDDEN);
    process.env["PATH"] = path.split(delimiter)
      .map((entry) => isHidden(entry) ? entry.slice(0, -HIDDEN.length) : entry).join(delimiter);
  }

  const lines = process.env[DROPPED_VARIABLE]?.split("\n") ?? [];
  delete process.env[DROPPED_VARIABLE];

  for (const line of lines) {
    const sign = line.indexOf("=");
    if (sign <= 0) continue;
    process.env[line.slice(0, sign)] ??= line.slice(sign + 1).replaceAll(RECORD_SEPARATOR, "\n");
  }
}

/**
 * Returns the `NODE_OPTIONS` for a command or a shell's line. They have the inline script only if
 * that may be needed, since `--import` changes how Node.js loads its main module.
 */
export function nodeOptionsFor(
  command: readonly string[],
  given: string | undefined,
  { nodeOption, inlineOption, hasRestrictedScript }: WrapperSettings,
): string {
  if (inlineOption === undefined) return withPreload(given, nodeOption);

  const options = withPreload(given?.replace(inlineOption, () => nodeOption), nodeOption);
  if (NODE_NAME.test(basename(command[0] ?? "node"))) return options;

  const mayRestrict = hasRestrictedScript || [options, ...command].some(mentionsPermission);
  return mayRestrict ? options.replace(nodeOption, inlineOption) : options;
}

/** Returns the arguments with which a restricted Node.js may read the preload without a wrapper. */
export function withFolderAccess(
  program: string,
  args: readonly string[],
  nodeOptions: string | undefined,
  folder: string,
): readonly string[] {
  const flag = `--allow-fs-read=${join(folder, "*")}`;
  // Our wrapper adds the flag itself.
  const isWrapper = program.startsWith(folder) ||
    program === "node" && process.platform !== "win32";
  const isNode = NODE_NAME.test(basename(program)) && !isWrapper;
  return isNode && isRestricted(args, nodeOptions) && !args.includes(flag) ? [flag, ...args] : args;
}

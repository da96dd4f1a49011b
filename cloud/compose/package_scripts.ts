/** The commands that a command line leads to, through `sh -c` and the scripts of `package.json`. */
import { readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { type ShellCommand, splitCommands } from "./shell_commands.ts";

/** The parts of a `package.json` that say how tests run. */
export interface Manifest {
  readonly scripts: Readonly<Record<string, string>>;
  /** The names of its dependencies of all kinds. */
  readonly dependencies: readonly string[];
  /** The patterns of its workspace's packages. */
  readonly workspaces: readonly string[];
}

/** A command, in the words that are the same whichever package manager or wrapper starts it. */
export interface Invocation {
  readonly command: ShellCommand;
  /** A script's or a program's name, and then the arguments. */
  readonly words: readonly string[];
  /** The packages of a workspace to which its options limit it. */
  readonly packages?: readonly string[];
  /** Whether a package manager starts it. */
  readonly isManaged: boolean;
  /** Whether it is in a script, and not in the command line itself. */
  readonly isInScript: boolean;
}

export const TEST_RUNNER = /^(?:vitest|jest|_?mocha|ava|tape?|borp|jasmine|lab|uvu|pytest|rspec)$/;
export const MANAGER = /^(?:[cpt]?npm|yarn|bun|ut)$/;
const WRAPPER = /^(?:npx|pnpx|bunx|nyc|c8|time|timeout|xvfb-run|dotenvx?|env-cmd|cross-env)$/;
/** The words between a package manager and a script's name. */
const MANAGER_WORD = /^(?:run|run-script|exec|workspaces?|foreach|-.*)$/;
/** Without `run`, these are the package manager's own commands, also if a script has their name. */
const OWN_COMMAND =
  /^(?:i|install|add|remove|uninstall|update|upgrade|rebuild|link|config|cache|audit|publish|pack|version)$/;
const BEFORE_PACKAGE = /^(?:workspace|--workspace|--filter|-F|--prefix|--cwd|--dir|-C)$/;
const BEFORE_OTHER_VALUE = /^--(?:exclude|include|from|jobs|loglevel|workspace-concurrency)$/;
export const SEQUENCER = /^(?:npm-run-all2?|run-[sp]|concurrently)$/;
export const SHELL = /^(?:ba|z|da)?sh$/;
const DEPENDENCY_KEYS = ["dependencies", "devDependencies", "peerDependencies"];
const MAX_DEPTH = 8;

/** Reads the `package.json` of a folder. One that is missing or broken is for its own tools to report. */
export function readManifest(folder: string): Manifest {
  try {
    // npm runs the scripts of a file with a stray byte, so the guard must see them too.
    const text = new TextDecoder().decode(readFileSync(join(folder, "package.json")));
    const { scripts = {}, workspaces, ...others } = JSON.parse(text);
    const texts = Object.entries(scripts).map(([name, script]) => [name, String(script)]);
    return {
      scripts: Object.fromEntries(texts),
      dependencies: [...new Set(DEPENDENCY_KEYS.flatMap((key) => Object.keys(others[key] ?? {})))],
      workspaces: workspaces?.packages ?? workspaces ?? [],
    };
  } catch {
    return { scripts: {}, dependencies: [], workspaces: [] };
  }
}

function withoutWrappers(words: readonly string[]): readonly string[] {
  const [program = "", ...rest] = words;
  if (!WRAPPER.test(basename(program))) return words;

  const known = rest.findIndex((word) => MANAGER.test(word) || TEST_RUNNER.test(word));
  const start = known >= 0 ? known : rest.findIndex((word) => !/^-|=|^\d|^\.env/.test(word));
  return start < 0 ? words : withoutWrappers(rest.slice(start));
}

/** Puts a script's name first, and sets a package manager's options aside. */
export function plainWordsOf(
  { words: given }: ShellCommand,
): Omit<Invocation, "command" | "isInScript"> {
  const [path = "", ...rest] = withoutWrappers(given).filter((word) => word !== "--");
  const program = basename(path);
  const isManaged = MANAGER.test(program) || program === "node" && rest[0] === "--run";
  const follows = (pattern: RegExp, index: number) => pattern.test(rest[index - 1] ?? "");
  const at = rest.findIndex((word, index) =>
    !MANAGER_WORD.test(word) && !follows(BEFORE_PACKAGE, index) &&
    !follows(BEFORE_OTHER_VALUE, index)
  );

  const name = rest[at] ?? "";
  const isOwn = !rest.includes("run") &&
    (OWN_COMMAND.test(name) || program === "npm" && name === "ci");
  if (!isManaged || at < 0 || isOwn) return { words: [program, ...rest], isManaged: false };

  const packages = rest.flatMap((word, index) =>
    follows(BEFORE_PACKAGE, index) ? word : /^--(?:workspace|filter)=(.*)/.exec(word)?.[1] ?? []
  );
  return { words: [name === "t" ? "test" : name, ...rest.slice(at + 1)], packages, isManaged };
}

/** Returns the names of the scripts that a command runs. */
function scriptNamesOf(
  { words, packages = [], isManaged }: Invocation,
  { scripts }: Manifest,
): string[] {
  const [program = "", ...args] = words;
  // Another package has other scripts.
  const names = packages.length > 0 ? [] : Object.keys(scripts);
  if (isManaged) return [`pre${program}`, program].filter((name) => names.includes(name));
  if (!SEQUENCER.test(program)) return [];

  return args.flatMap((arg) => {
    const [start = "", end] = arg.replace(/^(?:npm|pnpm|yarn):/, "").split("*");
    return names.filter((name) => end === undefined ? name === start : name.startsWith(start));
  });
}

/** Returns the line that a command such as `sh -c LINE` runs. */
export function shellLineOf(
  { words: [program = "", flag = "", line] }: ShellCommand,
): string | undefined {
  return SHELL.test(basename(program)) && /^-\w*c$/.test(flag) ? line : undefined;
}

/** Returns the commands of a command line, each followed by those of the scripts that it runs. */
export function listInvocations(line: string, manifest: Manifest): Invocation[] {
  const invocations: Invocation[] = [];
  const seen = new Set<string>();

  const visit = (script: string, isInScript: boolean, depth: number): void => {
    for (const command of depth > MAX_DEPTH ? [] : splitCommands(script)) {
      const invocation = { command, ...plainWordsOf(command), isInScript };
      invocations.push(invocation);

      const inner = shellLineOf(command);
      if (inner !== undefined) visit(inner, isInScript, depth + 1);
      for (const name of scriptNamesOf(invocation, manifest)) {
        if (seen.has(name)) continue;
        seen.add(name);

        // A sequencer names scripts as `npm run` does.
        if (!invocation.isManaged) {
          invocations.push({ command, words: [name], isManaged: true, isInScript });
        }
        visit(manifest.scripts[name]!, true, depth + 1);
      }
    }
  };
  visit(line, false, 0);
  return invocations;
}

/** Finds the steps of a command that no detour keeps away from another program's port. */
import { existsSync } from "node:fs";
import { basename, delimiter, dirname, join } from "node:path";
import { readManifest, SHELL } from "../compose/package_scripts.ts";
import { DATABASE_CLIENTS } from "../programs/names.ts";
import { mentionsPermission } from "../parallel/preload/variables.ts";
import type { KnownPort } from "./_known_ports.ts";
import { withoutUnusedRules } from "./_makefile.ts";
import { clientNamed, filesOfRuntime } from "./_programs.ts";
import { textOf } from "./_project_files.ts";
import type { Step } from "./_steps.ts";

/** The packages that connect without Node.js's sockets. */
const NATIVE_DRIVER =
  /^(?:@prisma\/client|pg-native|libpq|node-rdkafka)$|\/(?:kafka-javascript|valkey-glide)$/;
const SPAWNING_MODULE = /["'](?:(?:node:)?child_process|execa|zx|shelljs)["']/;
const QUOTED_WORD = /(?<=["'`])[\w-]+(?=["'` ])/g;
const WRITTEN_PORT = /(?:\s-p ?|port[ =]|(?:localhost|\.\d+|\]):)\d+\b/g;
/** The option of psql before a statement, which may mention any port. */
const SQL_OPTION = /^(?:-[a-zA-Z]*c|--command)$/;
const INLINE_CODE = /^(?:deno eval|(?:bun|ruby|perl) -e|python[\d.]* -c)$/;
/** The folders of other languages' packages, whose drivers all have the usual port. */
const DEPENDENCY_PATH = /(?:^|[\\/])(?:vendor|deps|site-packages)[\\/]/;
const COMMENT_LINE = /^[ \t]*(?:#+ |\/\/).*/gm;
const LOGIN_OPTION = /^(?:-[a-z]*[li][a-z]*|--login)$/;

function hasWord(text: string, word: string | number): boolean {
  return new RegExp(`(?:\\b|-p)${word}\\b`, "i").test(text);
}

/** Tells whether a step looks in `PATH` for a client that we have too. */
function asksForClient({ program, words }: Step): boolean {
  return (DATABASE_CLIENTS as readonly string[]).includes(program) && words.includes(program);
}

/** Tells whether a step runs one of the clients that `run` adds to `PATH`, which follow detours. */
function isOurClient(step: Step): boolean {
  const folders = step.env["PATH"]?.split(delimiter);
  const isIn = (folder: string) =>
    ["", ".exe"].some((end) => existsSync(join(folder, step.program + end)));
  return asksForClient(step) && folders !== undefined && !folders.some(isIn);
}

/** Returns the steps that would run our clients if those came first in the command's `PATH`. */
export function listReplaceable(steps: readonly Step[], path: string | undefined): Step[] {
  // A shell's profile may set another PATH.
  const readsProfile = steps.some(({ program, words }) =>
    SHELL.test(program) && words.some((word) => LOGIN_OPTION.test(word))
  );
  if (readsProfile || path === undefined) return [];

  return steps.filter((step) => asksForClient(step) && step.env["PATH"] === path);
}

function riskOfClient(step: Step, { port }: KnownPort): string | undefined {
  if (isOurClient(step)) return undefined;

  const { defaultPort, variable = "", advice } = clientNamed(step.program)!;
  const { program, words } = step;
  const isStatement = (at: number) => program === "psql" && SQL_OPTION.test(words[at - 1] ?? "");
  const line = words.filter((_, at) => !isStatement(at)).join(" ");
  const address = line.match(WRITTEN_PORT)?.join() ?? step.env[variable] ?? String(defaultPort);
  if (!hasWord(address, port)) return undefined;

  const isDropped = variable !== "" && !(variable in step.env);
  const remedy = isDropped ? `pass ${variable} on to it` : `give it ${advice}`;
  return `connects to port ${port}; ${remedy}`;
}

function riskOfRuntime(
  { program, words, env }: Step,
  { port, servers }: KnownPort,
  variables: readonly string[],
  files: readonly string[],
): string | undefined {
  const given = variables.filter((name) => name in env);
  if (given.length === 0) {
    return `does not get ${variables[0] ?? "our address"}, so it may use port ${port}`;
  }

  const isInline = INLINE_CODE.test(`${program} ${words[1]}`);
  const paths = isInline
    ? []
    : files.filter((path) => filesOfRuntime(program)!.test(path) && !DEPENDENCY_PATH.test(path));
  const codeOf = (path: string): string => {
    const code = textOf(path).replace(COMMENT_LINE, "");
    // Several Makefiles may call each other's targets.
    return program === "make" && paths.length === 1 ? withoutUnusedRules(code, words) : code;
  };
  const texts = [
    { place: "its arguments", text: words.join(" ") },
    ...paths.map((path) => ({ place: path, text: codeOf(path) })),
  ];
  const unaware = texts.filter(({ text }) => !given.some((name) => hasWord(text, name)));
  const fixed = unaware.find(({ text }) => hasWord(text, port));
  if (fixed !== undefined) return `has port ${port} in ${fixed.place}; let it read ${given[0]}`;

  // A driver that gets no address uses its default, but those of PostgreSQL read PGPORT.
  if (given.includes("PGPORT") || unaware.length < texts.length) return undefined;
  const { name } = servers[0]!.definition;
  const user = texts.find(({ text }) => hasWord(text, name) && !text.match(WRITTEN_PORT));
  return user && `uses ${name} in ${user.place}, but does not read ${given[0]}`;
}

/**
 * Returns why a database client or another runtime would not get our address for a port.
 *
 * @param variables The names of the variables that have that address.
 */
export function findRisk(
  step: Step,
  known: KnownPort,
  variables: readonly string[],
  files: readonly string[],
): string | undefined {
  if (step.kind === "client") return riskOfClient(step, known);
  return step.kind === "runtime" && known.servers.length > 0
    ? riskOfRuntime(step, known, variables, files)
    : undefined;
}

/** Names a driver or a program through which the project's JavaScript leaves Node.js's sockets. */
function findNativeUse(path: string): string | undefined {
  if (basename(path) === "package.json") {
    return readManifest(dirname(path)).dependencies.find((name) => NATIVE_DRIVER.test(name));
  }
  const text = /\.[cm]?[jt]s$/.test(path) ? textOf(path) : "";
  return SPAWNING_MODULE.test(text) ? text.match(QUOTED_WORD)?.find(clientNamed) : undefined;
}

/** Names a part of the command that is not known to follow detours, if there is any. */
export function findUnled(steps: readonly Step[], files: readonly string[]): string | undefined {
  const other = steps.find(({ kind }) => kind !== "node" && kind !== "utility");
  if (other !== undefined) return `${other.program} in ${other.source}`;
  if (!steps.some(({ kind }) => kind === "node")) return "the command";

  for (const path of files) {
    const name = findNativeUse(path);
    if (name !== undefined) return `${name} in ${path}`;
  }
  return undefined;
}

/** Tells whether a step, or a script that the tests could call, turns on the permission model. */
export function hasRestrictedScript(steps: readonly Step[], files: readonly string[]): boolean {
  // Plain `node` is our wrapper, which grants access to the preload.
  const lines = steps.filter(({ words }) => words[0] !== "node")
    .map(({ words, assigned }) => [...words, ...Object.values(assigned)].join(" "));
  const scripts = files.filter((path) => path.endsWith(".sh")).map(textOf);
  return [...lines, ...scripts].some(mentionsPermission);
}

/** Finds the steps of a command that no detour keeps away from another program's port. */
import { existsSync } from "node:fs";
import { basename, delimiter, dirname, join } from "node:path";
import { readManifest, SHELL } from "../compose/package_scripts.ts";
import { DATABASE_CLIENTS } from "../programs/names.ts";
import { loadsPreload } from "../parallel/deno_check.ts";
import { mentionsPermission } from "../parallel/preload/variables.ts";
import { codeOf, findFixedAddress } from "./_code_addresses.ts";
import { type KnownPort, usualPortsOf } from "./_known_ports.ts";
import { withoutUnusedRules } from "./_makefile.ts";
import { clientNamed, filesOfRuntime } from "./_programs.ts";
import { textOf } from "./_project_files.ts";
import { PRELOAD_MARK, type Step } from "./_steps.ts";

/** The packages that connect without Node.js's sockets. */
const NATIVE_DRIVER =
  /^(?:@prisma\/client|pg-native|libpq|node-rdkafka)$|\/(?:kafka-javascript|valkey-glide)$/;
const WRITTEN_PORT = /(?:\s-p ?|port[ =]|(?:localhost|\.\d+|\]):)\d+\b/g;
/** The option of psql before a statement, which may mention any port. */
const SQL_OPTION = /^(?:-[a-zA-Z]*c|--command)$/;
const INLINE_CODE = /^(?:deno eval|(?:bun|ruby|perl) -e|python[\d.]* -c)$/;
/** The folders of other languages' packages, whose drivers all have the usual port. */
const VENDORED = /(?:^|[\\/])(?:vendor|deps|site-packages)[\\/]/;
/** These modules run before our preload, and these subcommands load none. */
const UNLED_DENO = /^(?:--(?:preload|import)(?:=|$)|repl$|jupyter$)/;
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

/** Counts the steps as led that would run our clients if those came first in the command's `PATH`. */
export function withOwnClients(steps: readonly Step[], path: string | undefined): Step[] {
  // A shell's profile may set another PATH.
  const options = steps.filter(({ program }) => SHELL.test(program)).flatMap(({ words }) => words);
  const keepsPath = path !== undefined && !options.some((word) => LOGIN_OPTION.test(word));
  const isReplaced = (step: Step) => keepsPath && asksForClient(step) && step.env["PATH"] === path;
  return steps.map((step) => isReplaced(step) ? { ...step, kind: "led" } : step);
}

/** Counts a step of Deno as led if it keeps the preload, and that Deno loads it. */
export async function withLedDeno(step: Step): Promise<Step> {
  const { program, kind, words, env } = step;
  if (program !== "deno" || kind !== "runtime" || words.some((word) => UNLED_DENO.test(word))) {
    return step;
  }
  const mayLoad = env["NODE_OPTIONS"]?.includes(PRELOAD_MARK);
  const path = words.find((word) => basename(word) === program)!;
  return mayLoad && await loadsPreload(path, env) ? { ...step, kind: "led" } : step;
}

function riskOfClient(step: Step, { port }: KnownPort): string | undefined {
  if (step.kind !== "client" || isOurClient(step)) return undefined;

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
  { program, kind, words, env }: Step,
  { port, servers }: KnownPort,
  variables: readonly string[],
  files: readonly string[],
): string | undefined {
  if (kind !== "runtime" || servers.length === 0) return undefined;
  const given = variables.filter((name) => name in env);
  if (given.length === 0) {
    return `does not get ${variables[0] ?? "our address"}, so it may use port ${port}`;
  }

  const isOwn = (path: string) => filesOfRuntime(program)!.test(path) && !VENDORED.test(path);
  const paths = INLINE_CODE.test(`${program} ${words[1]}`) ? [] : files.filter(isOwn);
  const codes = paths.map((path) => {
    const code = codeOf(path, textOf(path));
    // Several Makefiles may call each other's targets.
    const isAlone = program === "make" && paths.length === 1;
    return { place: path, code: isAlone ? withoutUnusedRules(code, words) : code };
  });
  codes.unshift({ place: "its arguments", code: words.join(" ") });

  const { name } = servers[0]!.definition;
  const scheme = usualPortsOf(servers[0]!).includes(port) ? name : undefined;
  for (const { place, code } of codes) {
    const address = findFixedAddress(code, port, scheme, given);
    if (address !== undefined) return `has ${address} in ${place}; take it from ${given[0]}`;
  }

  // A driver that gets no address uses its default, but those of PostgreSQL read PGPORT.
  const isAware = codes.some(({ code }) => given.some((variable) => hasWord(code, variable)));
  if (given.includes("PGPORT") || isAware) return undefined;
  const user = codes.find(({ code }) => hasWord(code, name) && !code.match(WRITTEN_PORT));
  return user && `uses ${name} in ${user.place}, but does not read ${given[0]}`;
}

/** Says which clients and other runtimes would not get the address that some variables have for a port. */
export function listRisks(
  steps: readonly Step[],
  known: KnownPort,
  variables: readonly string[],
  files: readonly string[],
): string[] {
  return steps.flatMap((step) => {
    const risk = riskOfClient(step, known) ?? riskOfRuntime(step, known, variables, files);
    return risk === undefined ? [] : `${step.program} in ${step.source} ${risk}`;
  });
}

/** Names a part of the command that is not known to follow detours, if there is any. */
export function findUnled(steps: readonly Step[], files: readonly string[]): string | undefined {
  const other = steps.find(({ kind }) => kind !== "led" && kind !== "utility");
  if (other !== undefined) return `${other.program} in ${other.source}`;
  if (!steps.some(({ kind }) => kind === "led")) return "the command";

  for (const path of files.filter((path) => basename(path) === "package.json")) {
    const name = readManifest(dirname(path)).dependencies.find((name) => NATIVE_DRIVER.test(name));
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

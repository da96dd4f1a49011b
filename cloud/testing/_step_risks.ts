/** Finds the steps of a command that no detour keeps away from another program's port. */
import { basename, delimiter, dirname } from "node:path";
import { readManifest, SHELL } from "../compose/package_scripts.ts";
import { DATABASE_CLIENTS } from "../programs/names.ts";
import { mentionsPermission } from "../parallel/preload/variables.ts";
import { findProgram } from "./_find_program.ts";
import type { KnownPort } from "./_known_ports.ts";
import { clientNamed } from "../parallel/preload/program_kinds.ts";
import { textOf } from "./_project_files.ts";
import { PRELOAD_MARK, type Step } from "./_steps.ts";

/** The packages that connect without Node.js's sockets, each with the usual port of its protocol. */
const NATIVE_DRIVERS: readonly (readonly [names: RegExp, protocol: number])[] = [
  [/^(?:@prisma\/client|pg-native|libpq)$/, 5_432],
  [/^node-rdkafka$|\/kafka-javascript$/, 9_092],
  [/\/valkey-glide$/, 6_379],
];
const WRITTEN_PORT = /(?:\s-p ?|port[ =]|(?:localhost|\.\d+|\]):)\d+\b/g;
/** The option of psql before a statement, which may mention any port. */
const SQL_OPTION = /^(?:-[a-zA-Z]*c|--command)$/;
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
  return asksForClient(step) && folders !== undefined && !findProgram(step.program, folders);
}

/** Counts the steps as led that would run our clients if those came first in the command's `PATH`. */
export function withOwnClients(steps: readonly Step[], path: string | undefined): Step[] {
  // A shell's profile may set another PATH.
  const options = steps.filter(({ program }) => SHELL.test(program)).flatMap(({ words }) => words);
  const keepsPath = path !== undefined && !options.some((word) => LOGIN_OPTION.test(word));
  const isReplaced = (step: Step) => keepsPath && asksForClient(step) && step.env["PATH"] === path;
  return steps.map((step) => isReplaced(step) ? { ...step, kind: "led" } : step);
}

/** A client's arguments show where it connects, unless a variable could bring it the port. */
function riskOfClient(step: Step, port: number, isMentioned: boolean): string | undefined {
  if (isOurClient(step)) return undefined;

  const { defaultPort, variable = "", advice } = clientNamed(step.program)!;
  const { program, words } = step;
  const isStatement = (at: number) => program === "psql" && SQL_OPTION.test(words[at - 1] ?? "");
  const line = words.filter((_, at) => !isStatement(at)).join(" ");
  const address = line.match(WRITTEN_PORT)?.join() ?? step.env[variable] ?? String(defaultPort);
  if (!hasWord(address, port)) {
    return isMentioned || /[$`]/.test(line) ? "is not redirected" : undefined;
  }

  const isDropped = variable !== "" && !(variable in step.env);
  const remedy = isDropped ? `pass ${variable} on to it` : `give it ${advice}`;
  return `connects to port ${port}; ${remedy}`;
}

/** Our `node` in `PATH` restores the preload, but a step can bypass both. */
function dropsPreload({ program, words, env }: Step): boolean {
  return program === "node" && !words.includes(program) &&
    !env["NODE_OPTIONS"]?.includes(PRELOAD_MARK);
}

function riskOfStep(step: Step, port: number, isMentioned: boolean): string | undefined {
  if (step.kind === "client") return riskOfClient(step, port, isMentioned);
  const isSafe = step.kind === "utility" || step.kind === "led" && !dropsPreload(step);
  return isSafe ? undefined : "is not redirected";
}

/**
 * Names the steps that could connect to a port without its detour.
 *
 * @param isMentioned Whether a variable or an env file names the port.
 */
export function listRisks(steps: readonly Step[], port: number, isMentioned: boolean): string[] {
  return steps.flatMap((step) => {
    const risk = riskOfStep(step, port, isMentioned);
    return risk === undefined ? [] : `${step.program} in ${step.source} ${risk}`;
  });
}

/** Names the project's packages that could connect to a port without its detour. */
export function listNativeDrivers({ protocol }: KnownPort, files: readonly string[]): string[] {
  const [pattern] = NATIVE_DRIVERS.find(([, port]) => port === protocol) ?? [];
  if (pattern === undefined) return [];

  return files.filter((path) => basename(path) === "package.json").flatMap((path) => {
    const { dependencies } = readManifest(dirname(path));
    // With an adapter, Prisma connects through a driver of Node.js.
    const hasAdapter = dependencies.some((name) => name.startsWith("@prisma/adapter-"));
    return dependencies
      .filter((name) => pattern.test(name) && !(hasAdapter && name.startsWith("@prisma/")))
      .map((name) => `${name} in ${path} is not redirected`);
  });
}

/** Tells whether a step, or a script that the tests could call, turns on the permission model. */
export function hasRestrictedScript(steps: readonly Step[], files: readonly string[]): boolean {
  // Plain `node` is our wrapper, which grants access to the preload.
  const lines = steps.filter(({ words }) => words[0] !== "node")
    .map(({ words, assigned }) => [...words, ...Object.values(assigned)].join(" "));
  const scripts = files.filter((path) => path.endsWith(".sh")).map(textOf);
  return [...lines, ...scripts].some(mentionsPermission);
}

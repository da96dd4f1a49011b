/** Turns what the user wants to record into a command in which Deno waits for an inspector. */
import { basename, resolve } from "@std/path";
import { AWAIT_BEGIN, LOAD_VM } from "./_agent.ts";
import { attempt } from "./_attempt.ts";
import { ProfileError } from "./profile_error.ts";

const ADDRESS = "127.0.0.1:0";
/** The session's secret URL goes to the recorder's pipe alone, and is not listed over HTTP. */
const UNLISTED = "--inspect-publish-uid=stderr";
const QUIET = /^(?:--quiet|-[A-Za-z]*q[A-Za-z]*)$/;
const TAKES_VALUE = /^(?:-c|--(?:config|import-map|cert|location|seed|ext|preload|port|host))$/;

/** Deno would load the hook of `nodeOptions` itself if it found them at its start. */
function preload(nodeOptions: string): string {
  const name = `{ name: "env", variable: "NODE_OPTIONS" }`;
  const passOn = `if (Deno.permissions.querySync(${name}).state === "granted")
    Deno.env.set("NODE_OPTIONS", ${JSON.stringify(nodeOptions)});`;
  const module = LOAD_VM + passOn + AWAIT_BEGIN;
  return `--preload=data:text/javascript,${encodeURIComponent(module)}`;
}

export function runtimeOf(program: string): string | undefined {
  return /^(deno|node)(?:js)?(?:\.exe)?$/.exec(basename(program))?.[1];
}

function firstLineOf(path: string): string {
  using file = Deno.openSync(path);
  const start = new Uint8Array(200);
  return new TextDecoder().decode(start.subarray(0, file.readSync(start) ?? 0)).split("\n")[0]!;
}

function commandOfFile(path: string, args: readonly string[]): string[] {
  const line = attempt(() => firstLineOf(path));
  if (line === undefined) return [path, ...args]; // it may be a command in PATH
  if (/^#!.*\bnode\b/.test(line)) return ["node", path, ...args];
  if (line.includes("\0") || line.startsWith("#!") && !/\bdeno\b/.test(line)) {
    return [resolve(path), ...args];
  }
  const verb = /(?:^|[._])(test|bench)\.[cm]?[jt]sx?$/.exec(basename(path))?.[1];
  return verb
    ? ["deno", verb, "-A", path, "--", ...args]
    : ["deno", "run", "-A", ...basename(path).includes(".") ? [] : ["--ext=ts"], path, ...args];
}

/** Tells whether Deno is asked to be quiet. Under `run` and `serve`, what follows the file is the program's. */
function isQuiet(verb: string | undefined, args: readonly string[]): boolean {
  const end = args.findIndex((arg, index) =>
    arg === "--" ||
    (verb === "run" || verb === "serve") && !arg.startsWith("-") &&
      !TAKES_VALUE.test(args[index - 1] ?? "")
  );
  return args.slice(0, end < 0 ? undefined : end).some((arg) => QUIET.test(arg));
}

export function inspectedCommand(command: readonly string[], nodeOptions = ""): string[] {
  const [first, ...rest] = command as [string, ...string[]];
  const [program, ...args] = runtimeOf(first) ? command : commandOfFile(first, rest);
  if (runtimeOf(program!) !== "deno") return [program!, ...args];
  const deno = program === "deno" && "Deno" in globalThis ? Deno.execPath() : program!;
  const [verb, ...others] = args;
  if (isQuiet(verb, others)) {
    const reason = "it hides the inspector's address, and Deno would wait forever";
    throw new ProfileError("run_failed", `Cannot record with --quiet: ${reason}`);
  }
  if (verb === "bench") {
    throw new ProfileError(
      "run_failed",
      'Cannot record "deno bench": it cannot hide its inspector, through which any user of this ' +
        "machine could run code. Call the function in a loop, and record that file with deno run",
    );
  }
  if (verb === "run" || verb === "test" || verb === "serve") {
    return [deno, verb, `--inspect-wait=${ADDRESS}`, UNLISTED, preload(nodeOptions), ...others];
  }
  throw new ProfileError(
    "run_failed",
    `Cannot record "deno ${verb ?? ""}": use deno run, deno serve or deno test`,
  );
}

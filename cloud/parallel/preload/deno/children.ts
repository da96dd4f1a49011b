/**
 * Passes the preload and the worker on to child processes, whatever variables they are given, and keeps database
 * clients from other programs' servers.
 */
import childProcess, { ChildProcess } from "node:child_process";
import { syncBuiltinESMExports } from "node:module";
import { currentDetours } from "../current_detours.ts";
import { isPermitted, readVariable } from "../permissions.ts";
import { withPreload, WORKER_VARIABLE } from "../variables.ts";
import { wrapConstructor, wrapMethod } from "../wrappers.ts";
import type { Variables } from "./client_targets.ts";
import { type Clients, type Command, nameOf } from "./clients.ts";
import type { Environment } from "./environment.ts";

type Env = Record<string, string | undefined>;

/** A test may replace `process.env`, which Deno's synchronous children do not notice. */
const { env: processEnv } = globalThis.process;

/** The changes to each child. */
interface Heritage {
  /** Returns our variables for a child, given its own. */
  readonly additions: (command: Command, variables: Variables) => Env;
  /** Present if another program has the port of a service. */
  readonly clients: Clients | undefined;
  /** Present if this test file has its own variables. */
  readonly environment: Environment | undefined;
}

interface Options {
  readonly args?: readonly unknown[];
  readonly env?: Env;
  readonly cwd?: string | URL;
  readonly clearEnv?: boolean;
  readonly shell?: boolean | string;
}

/** The arguments of a function that starts a process. */
interface Call {
  readonly program: unknown;
  /** The program's arguments, if they are not among the options. */
  readonly words: unknown[] | undefined;
  readonly options: Options;
}

function readCall([program, ...rest]: unknown[]): Call {
  const options = rest.find((arg) => typeof arg === "object" && arg && !Array.isArray(arg));
  return { program, words: rest.find(Array.isArray), options: options ?? {} };
}

function commandOf({ program, words, options }: Call): Command {
  return [String(program), ...Array.from(words ?? options.args ?? [], String)];
}

/** Tells whether a command only prints its variables, so that it starts no program that would need ours. */
function printsVariables([program, ...args]: Command): boolean {
  const name = nameOf(program);
  return name === "printenv" || name === "env" && args.every((arg) => /^(?:-0|--null)$/.test(arg));
}

/** Refuses a child that could reach another program's port. */
function checkChild(
  command: Command,
  { cwd }: Options,
  variables: Variables,
  clients: Clients | undefined,
): void {
  currentDetours()?.checkChild({ command, cwd, path: variables("PATH"), led: clients?.names });
}

/** Deno adds `env` to the variables of this process. */
function changeDenoCall(call: Call, { additions, clients, environment }: Heritage): Call {
  const given = { ...call.options, ...environment?.passOn(call.options) };
  const { env, clearEnv } = given;
  const variables: Variables = (name) => env?.[name] ?? (clearEnv ? undefined : readVariable(name));
  const command = commandOf(call);
  const options = { ...given, env: { ...env, ...additions(command, variables) } };

  checkChild(command, options, variables, clients);
  const led = clients?.lead(command, variables) ?? command;
  if (led === command) return { ...call, options };
  const [path, ...args] = led;
  // A shell stays, and may be given as a URL.
  const program = path === command[0] ? call.program : path;
  return call.words
    ? { program, words: args, options }
    : { program, words: undefined, options: { ...options, args } };
}

function followCommands(heritage: Heritage): void {
  const change = (args: unknown[]): unknown[] => {
    const { program, words, options } = changeDenoCall(readCall(args), heritage);
    return words ? [program, words, options] : [program, options];
  };

  // A command reads its options and the variables each time that it starts.
  const builders = new WeakMap<object, () => object>();
  wrapConstructor(Deno, "Command", (args, construct) => {
    const command = construct(args);
    builders.set(command, () => construct(change(args)));
    return command;
  });
  for (const name of ["output", "outputSync", "spawn"]) {
    wrapMethod(Deno.Command.prototype, name, (start) =>
      function () {
        return start.call(builders.get(this as object)?.() ?? this);
      });
  }

  for (const name of ["spawn", "spawnAndWait", "spawnAndWaitSync"]) {
    wrapMethod(Deno, name, (spawn) => (...args) => spawn(...change(args)));
  }

  wrapMethod(Deno, "run", (run) => (given) => {
    const { cmd: [first, ...rest], ...others } = given as Options & { cmd: unknown[] };
    const call = { program: first, words: rest, options: others };
    const { program, words, options } = changeDenoCall(call, heritage);
    return run({ ...options, cmd: [program, ...words!] });
  });
}

/** For `node:child_process`, `env` replaces the variables of this process. */
function followNodeChildren({ additions, clients }: Heritage): void {
  wrapMethod(ChildProcess.prototype, "spawn", (spawn) =>
    function (given) {
      const options = given as Options & { file: string; envPairs?: string[] };
      const pairs = options.envPairs ?? [];
      const variables: Variables = (name) =>
        pairs.find((pair) => pair.startsWith(`${name}=`))?.slice(name.length + 1);

      const command = commandOf({ program: options.file, words: options.args?.slice(1), options });
      const led = clients?.lead(command, variables) ?? command;
      const start = led !== command && { file: led[0], args: led };
      checkChild(command, options, variables, clients);

      const added = additions(command, variables);
      const envPairs = [
        ...pairs.filter((pair) => !Object.hasOwn(added, pair.split("=")[0]!)),
        ...Object.entries(added).map(([name, value]) => `${name}=${value}`),
      ];
      const env = options.env && { ...options.env, ...added };
      return spawn.call(this, { ...options, ...start, envPairs, ...env && { env } });
    });
}

/** Deno adds the process's variables to a synchronous child's `env`, so a shell or `env` must remove those that were deleted. */
function withoutVariables(args: unknown[], isLine: boolean, deleted: readonly string[]): unknown[] {
  const { program, words, options } = readCall(args);
  const names = deleted.filter((name) => /^\w+$/.test(name) && options.env?.[name] === undefined);
  if (names.length === 0 || Deno.build.os === "windows") return args;

  if (isLine || options.shell) return [`unset ${names.join(" ")}; ${program}`, ...args.slice(1)];
  if (!isPermitted({ name: "run" })) return args;

  const flags = names.flatMap((name) => ["-u", name]);
  return ["/usr/bin/env", [...flags, program, ...words ?? []], options];
}

function followSyncChildren({ additions, clients, environment }: Heritage): void {
  const change = (call: Call, isLine: boolean): unknown[] => {
    const env = call.options.env ?? processEnv;
    const variables: Variables = (name) => env[name];
    const command = commandOf({ ...call, words: call.words ?? [] });
    const line = isLine || call.options.shell ? command.join(" ") : undefined;
    const whole: Command = line === undefined ? command : ["sh", "-c", line];
    const added = additions(whole, variables);
    const options = { ...call.options, env: { ...env, ...added } };

    checkChild(whole, options, variables, clients);
    if (line === undefined) {
      const led = clients?.lead(command, variables) ?? command;
      if (led !== command) return [led[0], led.slice(1), options];
    } else {
      const led = clients?.leadLine(line, variables) ?? line;
      if (led !== line) return [led, options];
    }
    return call.words ? [call.program, call.words, options] : [call.program, options];
  };

  for (const name of ["spawnSync", "execSync", "execFileSync"]) {
    const isLine = name === "execSync";
    wrapMethod(childProcess, name, (run) => (...args) => {
      const changed = change(readCall(args), isLine);
      return run(...withoutVariables(changed, isLine, environment?.deleted ?? []));
    });
  }
}

export function followChildren(
  nodeOption: string,
  worker: string | undefined,
  clients: Clients | undefined,
  environment: Environment | undefined,
): void {
  const additions = (command: Command, variables: Variables): Env =>
    printsVariables(command) ? {} : {
      NODE_OPTIONS: withPreload(variables("NODE_OPTIONS"), nodeOption),
      ...worker !== undefined && { [WORKER_VARIABLE]: worker },
    };

  const heritage = { additions, clients, environment };
  followCommands(heritage);
  followNodeChildren(heritage);
  followSyncChildren(heritage);
  syncBuiltinESMExports();
}

/**
 * The command line of `rpc`.
 *
 * @module
 */
import {
  didYouMean,
  printable,
  readArguments,
  readPort,
  runCommand,
  UsageError,
  VERSION,
} from "../_internal/cli/command_line.ts";
import { commandName } from "../_internal/cli/command_name.ts";
import { onStopSignal } from "../_internal/platform.ts";
import { parse } from "../parser/json/mod.ts";
import { runGrpcCommand } from "./grpc/command.ts";
import {
  createRegistry,
  generatedFileName,
  generateTypes,
  loadProto,
  type ProtoFile,
} from "./protobuf/mod.ts";
import { jsonCodec, messagePackCodec, RpcClient, RpcRegistry } from "./mod.ts";

const USAGE = `Call services, run their registry, and make types of .proto files.

Usage: ${commandName("rpc")} <command> [options]

Commands:
  registry [--port 9999] [options]        knows where services run, over HTTP
  call <address> <Service.method> [argument ...]
                                          calls a method; arguments are JSON, or text;
                                          an integer too large for a number is a bigint
  generate <file.proto ...> [options]     writes TypeScript types beside the files
  grpc list|describe|call ...             talks to gRPC servers; see grpc --help

Options of registry:
  --port <number>        Port to listen on; 0 for any. A default port that is taken moves to the
                         next free one.                                      [default: 9999]
  --host <address>       Address to listen on.                          [default: 127.0.0.1]
  --token <text>         What clients have to present.

Options of call:
  --timeout <ms>         Time for the call, in milliseconds.                [default: 30000]
  --metadata <name=text> Goes along with the call; may be repeated.
  --json                 Speaks JSON instead of MessagePack.

Options of generate:
  -I, --import <folder>  Where imports are looked for; may be repeated. [default: the file's]
  -o, --out <folder>     Where the types go.           [default: the first folder of imports]

  -h, --help             Show this.
  --version              Show the version.

Permissions: --allow-net for registry, call and grpc; --allow-read --allow-write for generate
`;

const COMMANDS = ["registry", "call", "generate", "grpc"];
const DEFAULT_PORT = 9_999;
const MAX_PORTS_TRIED = 100;

/** Runs a command line and returns its exit code: 0, 1 if the operation failed, 2 for wrong usage. */
export async function main(args: readonly string[], signal?: AbortSignal): Promise<number> {
  return await runCommand(async () => {
    const [command, ...rest] = args;
    switch (command) {
      case "registry":
        return await registry(rest, signal);
      case "call":
        return await call(rest, signal);
      case "generate":
        return await generate(rest);
      case "grpc":
        return await runGrpcCommand(rest, signal);
    }
    const parsed = readArguments(args, {});
    if (parsed === "version") {
      console.log(VERSION);
      return 0;
    }
    if (parsed === "help") {
      console.log(USAGE);
      return 0;
    }
    throw new UsageError(
      command === undefined
        ? "A command is missing"
        : `There is no command "${command}".${didYouMean(command, COMMANDS)}`,
    );
  });
}

/** Prints the help or the version if that is asked for. */
function isAnswered<T extends object>(
  parsed: T | "help" | "version",
): parsed is "help" | "version" {
  if (typeof parsed === "object") return false;
  console.log(parsed === "help" ? USAGE : VERSION);
  return true;
}

async function registry(args: readonly string[], signal?: AbortSignal): Promise<number> {
  const parsed = readArguments(args, { text: ["port", "host", "token"], words: [0, 0] });
  if (isAnswered(parsed)) return 0;
  const { host, token } = parsed.text;
  const asked = readPort("port", parsed.text.port);
  const options = {
    ...host === undefined ? {} : { hostname: host },
    ...token === undefined ? {} : { token },
  };
  const running = await startRegistry(options, asked);
  console.log(`Registry listening on ${running.url}`);
  await new Promise<void>((resolve) => {
    const listening = onStopSignal(() => resolve());
    signal?.addEventListener("abort", () => {
      listening[Symbol.dispose]();
      resolve();
    });
  });
  await running.close();
  return 0;
}

/** On the port that was asked for, or on the next free one from the default. */
async function startRegistry(
  options: { hostname?: string; token?: string },
  asked: number | undefined,
): Promise<RpcRegistry> {
  for (let port = asked ?? DEFAULT_PORT;; port++) {
    try {
      return await RpcRegistry.start({ ...options, port });
    } catch (error) {
      const taken = (error as { code?: string }).code === "in_use";
      if (!taken || asked !== undefined || port >= DEFAULT_PORT + MAX_PORTS_TRIED) throw error;
      console.error(`Port ${port} is in use: trying the next one`);
    }
  }
}

async function call(args: readonly string[], signal?: AbortSignal): Promise<number> {
  const parsed = readArguments(args, {
    text: ["timeout"],
    flags: ["json"],
    lists: ["metadata"],
    words: [2, Infinity],
  });
  if (isAnswered(parsed)) return 0;
  const [address, method, ...values] = parsed.words as [string, string, ...string[]];
  if (!/^[^.].*\.[^.]+$/.test(method)) {
    throw new UsageError(`"${method}" is not like Service.method`);
  }
  const timeoutMs = Number(parsed.text.timeout ?? 30_000);
  if (!(timeoutMs > 0)) {
    throw new UsageError(`--timeout needs a number, not "${parsed.text.timeout}"`);
  }
  const metadata = Object.fromEntries(parsed.lists.metadata.map((pair) => {
    const at = pair.indexOf("=");
    if (at < 1) throw new UsageError(`--metadata needs name=text, not "${pair}"`);
    return [pair.slice(0, at), pair.slice(at + 1)];
  }));
  await using client = await RpcClient.connect(address, {
    codecs: [parsed.flags.json ? jsonCodec : messagePackCodec],
    connectTimeoutMs: timeoutMs,
    ...signal === undefined ? {} : { signal },
  });
  const result = await client.call(method, values.map(readValue), { timeoutMs, metadata });
  if (typeof result === "object" && result !== null && Symbol.asyncIterator in result) {
    for await (const item of result as AsyncIterable<unknown>) console.log(show(item));
  } else console.log(show(result));
  return 0;
}

/** An argument is JSON where it can be read so, text otherwise: `call … Text.upper hello`. */
function readValue(text: string): unknown {
  try {
    return parse(text, { numbers: "bigint" });
  } catch (error) {
    if (/^\s*[[{"]/.test(text)) {
      throw new UsageError(`The argument is not JSON: ${(error as Error).message}`);
    }
    return text;
  }
}

/** A result as JSON; what has no JSON form is shown as Deno prints it. */
function show(value: unknown): string {
  if (value === undefined) return "undefined";
  try {
    return JSON.stringify(value, showCollection, 2);
  } catch {
    return printable(Deno.inspect(value, { depth: 100 }));
  }
}

function showCollection(_key: string, value: unknown): unknown {
  if (value instanceof Set) return [...value];
  return value instanceof Map ? Object.fromEntries(value) : value;
}

async function generate(args: readonly string[]): Promise<number> {
  const parsed = readArguments(args, {
    text: ["out"],
    lists: ["import"],
    aliases: { I: "import", o: "out" },
    words: [1, Infinity],
  });
  if (isAnswered(parsed)) return 0;
  const outputs = new Map<string, string>();
  for (const path of parsed.words) {
    const folder = path.replace(/[^/\\]*$/, "") || ".";
    const importPaths = parsed.lists.import.length > 0 ? parsed.lists.import : [folder];
    const out = (parsed.text.out ?? importPaths[0]!).replace(/[/\\]$/, "");
    const registry = createRegistry();
    await loadProto(path, { importPaths, registry });
    const files = new Set<ProtoFile>(registry.files);
    for (const file of files) {
      // The well-known types that are used need theirs too.
      for (const name of file.proto.dependency) files.add(registry.file(name)!);
      const target = `${out}/${generatedFileName(file.name)}`;
      const types = generateTypes(file);
      if ((outputs.get(target) ?? types) !== types) {
        throw new UsageError(
          `Two files would be written to ${target}: name their common folder with -I`,
        );
      }
      outputs.set(target, types);
    }
  }
  for (const [target, types] of outputs) {
    await Deno.mkdir(target.replace(/[/\\][^/\\]*$/, ""), { recursive: true });
    await Deno.writeTextFile(target, types);
    console.log(target);
  }
  return 0;
}

export { main as runProgram };

if (import.meta.main) Deno.exit(await main(Deno.args));

/**
 * The command line of `rpc`.
 *
 * @module
 */
import { printable, readDuration, UsageError } from "../_internal/cli/command_line.ts";
import { type Command, command, type Given, type Group } from "../_internal/cli/commands.ts";
import { importPathOf } from "../_internal/cli/deno_project.ts";
import { runCommands } from "../_internal/cli/run_commands.ts";
import { readSecretFile, readServerFlags, serverFlags } from "../_internal/cli/server_options.ts";
import { logEntry } from "../_internal/log.ts";
import { startOnFreePort } from "../_internal/net/free_port.ts";
import { onStopSignal } from "../_internal/platform.ts";
import { parse } from "../parser/json/mod.ts";
import { GRPC_COMMANDS } from "./grpc/internal.ts";
import {
  createRegistry,
  generatedFileName,
  generateTypes,
  loadProto,
  type ProtoFile,
} from "./protobuf/mod.ts";
import { jsonCodec, messagePackCodec, RpcClient, RpcRegistry } from "./mod.ts";

const DEFAULT_PORT = 9_999;
const { "--data <folder>": _, ...SERVER_FLAGS } = serverFlags(DEFAULT_PORT);

const SERVE: Command<AbortSignal | undefined> = command({
  summary: "Run the registry that knows where services run.",
  options: {
    ...SERVER_FLAGS,
    "--password-file <file>": "Require the bearer token in this file.",
  },
  refuses: { data: "services register again within a third of their lease" },
  details: "If the default port is taken, the next free one is used.",
  examples: ["--port 9999"],
  async run({ text }, signal) {
    const { port, ...common } = readServerFlags(text, console.error);
    const start = (port: number) =>
      RpcRegistry.start({
        ...common,
        ...signal && { signal },
        port,
      });
    const onTaken = (port: number) =>
      common.log(logEntry("warn", "the port is taken; trying the next", { port }));
    const registry =
      await (port === undefined ? startOnFreePort(DEFAULT_PORT, start, { onTaken }) : start(port));
    using _ = onStopSignal(() => void registry.close());
    console.log(`Registry listening on ${registry.url}`);
    await registry.finished;
  },
});

const CALL_OPTIONS = {
  "--timeout <duration>": "The time for the call, in milliseconds without a unit. [default: 30s]",
  "--metadata <name=text>...": "Goes along with the call.",
  "--password-file <file>": "Send the password in this file as a bearer token.",
  "--json": "Speak JSON instead of MessagePack.",
} as const;

async function call(parsed: Given<typeof CALL_OPTIONS>, signal?: AbortSignal): Promise<void> {
  const [address, method, ...values] = parsed.words as [string, string, ...string[]];
  if (!/^[^.].*\.[^.]+$/.test(method)) {
    throw new UsageError(`"${method}" is not like Service.method`);
  }
  const timeoutMs = readDuration("timeout", parsed.text.timeout, "ms") ?? 30_000;
  if (timeoutMs === 0) throw new UsageError("--timeout must be above 0.");
  const metadata = Object.fromEntries(parsed.lists.metadata.map((pair) => {
    const at = pair.indexOf("=");
    if (at < 1) throw new UsageError(`--metadata needs name=text, not "${pair}"`);
    return [pair.slice(0, at), pair.slice(at + 1)];
  }));
  const passwordFile = parsed.text["password-file"];
  if (passwordFile) metadata.authorization = `Bearer ${readSecretFile(passwordFile)}`;
  await using client = await RpcClient.connect(address, {
    codecs: [parsed.flags.json ? jsonCodec : messagePackCodec],
    connectTimeoutMs: timeoutMs,
    ...signal === undefined ? {} : { signal },
  });
  const result = await client.call(method, values.map(readValue), { timeoutMs, metadata });
  if (typeof result === "object" && result !== null && Symbol.asyncIterator in result) {
    for await (const item of result as AsyncIterable<unknown>) console.log(show(item));
  } else console.log(show(result));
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

const GENERATE_OPTIONS = {
  "-I, --import <folder>...": "Where imports are looked for. [default: the file's folder]",
  "-o, --out <folder>": "Where the types go. [default: the first folder of imports]",
} as const;

async function generate(parsed: Given<typeof GENERATE_OPTIONS>): Promise<void> {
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
      const types = generateTypes(file, { library: importPathOf("rpc/protobuf") });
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
}

/**
 * The table of the commands.
 *
 * @ignore
 */
export const COMMANDS: Group<AbortSignal | undefined> = {
  name: "rpc",
  summary: "Call services, run their registry, and make types of .proto files.",
  details: "Needs --allow-net; generate needs --allow-read and --allow-write.",
  commands: {
    serve: SERVE,
    call: command({
      summary: "Call a method, and print its result.",
      usage: "ADDRESS SERVICE.METHOD [ARGUMENT...]",
      words: [2, Infinity],
      options: CALL_OPTIONS,
      details: "Arguments are JSON, or else text. An integer too large for a number is a bigint.",
      examples: [`127.0.0.1:4000 Arith.multiply '{"a": 7, "b": 8}'`],
      run: call,
    }),
    generate: command({
      summary: "Write TypeScript types beside .proto files.",
      usage: "FILE...",
      words: [1, Infinity],
      options: GENERATE_OPTIONS,
      examples: ["chat.proto"],
      run: generate,
    }),
    grpc: GRPC_COMMANDS,
  },
};

/** Runs a command line and returns its exit code: 0, 1 if the operation failed, 2 for wrong usage. */
export function main(args: readonly string[], signal?: AbortSignal): Promise<number> {
  return runCommands(COMMANDS, args, signal);
}

export { main as runProgram };

if (import.meta.main) Deno.exit(await main(Deno.args));

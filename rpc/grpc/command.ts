/**
 * The commands `grpc list`, `grpc describe` and `grpc call`, for the command line of `rpc`.
 *
 * @module
 */
import {
  didYouMean,
  printable,
  readArguments,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import { commandName } from "../../_internal/cli/command_name.ts";
import {
  createRegistry,
  EnumType,
  loadProto,
  MessageType,
  type MethodType,
  printDefinition,
  ServiceType,
} from "../protobuf/mod.ts";
import { readText } from "../_read_text.ts";
import { GrpcChannel, type GrpcChannelOptions } from "./channel.ts";
import { grpcClient } from "./client.ts";
import type { CallOptions } from "./client_call.ts";
import { Metadata } from "./metadata.ts";
import { type ReflectedServer, reflectServer } from "./reflection_client.ts";
import { GrpcError } from "./status.ts";

/** The help of these commands. */
export const GRPC_USAGE = `Call gRPC services by their descriptors.

Usage: ${commandName("rpc", "grpc")} <arguments>

Arguments:
  list <address> [service]           services of a server, or methods of one of them
  describe <address> [name]          services and types as in their .proto file
  call <address> <service/method>    calls a method; responses are printed as JSON

The server tells its types by reflection; without that they come from --proto.

Options:
  -d, --data <json>      The request; several, one after another, for a stream. "@" or "-" reads
                         them from standard input as they come.                 [default: {}]
  --proto <file>         Takes the types from a .proto file; may be repeated.
  -I, --import <folder>  Where its imports are looked for; may be repeated.
  -H, --header <name: value>
                         Metadata of the call; may be repeated.
  --timeout <seconds>    Time for the call.
  --tls                  Encrypts the connection.
  --cacert <file>        Trusts the authority in this PEM file; implies --tls.
  --cert <file>, --key <file>
                         The client's certificate and key.
  -v, --verbose          Shows the metadata of the response.
  -h, --help             Show this.
`;

const COMMANDS = ["list", "describe", "call"];
const NAMES = {
  text: ["data", "timeout", "cacert", "cert", "key"],
  flags: ["tls", "verbose"],
  lists: ["proto", "import", "header"],
  aliases: { d: "data", I: "import", H: "header", v: "verbose" },
  words: [1, 3],
} as const;
type Parsed = Exclude<ReturnType<typeof parse>, string>;

function parse(args: readonly string[]) {
  return readArguments(args, NAMES);
}

/**
 * Runs `list`, `describe` or `call` with what follows.
 *
 * @returns The exit code: 0, or 1 where the call failed.
 * @throws {UsageError} If the arguments can't be understood.
 * @throws {GrpcError} If the server can't be asked.
 */
export async function runGrpcCommand(
  args: readonly string[],
  signal?: AbortSignal,
): Promise<number> {
  const parsed = parse(args);
  if (typeof parsed === "string") {
    console.log(GRPC_USAGE);
    return 0;
  }
  const [command, address, name] = parsed.words as [string, string?, string?];
  if (!COMMANDS.includes(command)) {
    throw new UsageError(`There is no command "${command}".${didYouMean(command, COMMANDS)}`);
  }
  if (address === undefined) throw new UsageError("The server's address is missing.");
  await using channel = new GrpcChannel(address, await readTls(parsed));
  const server = parsed.lists.proto.length === 0
    ? await reflectServer(channel, { call: callOptions(parsed, signal) })
    : await readFiles(parsed);
  if (command === "list") {
    const shown = name === undefined
      ? server.services.map(({ fullName }) => fullName)
      : findService(server, name).methods.map((method) => method.path.slice(1));
    for (const line of shown) console.log(line);
    return 0;
  }
  if (command === "describe") {
    const found = name === undefined ? server.services : [findType(server, name)];
    console.log(found.map(printDefinition).join("\n\n"));
    return 0;
  }
  if (name === undefined) throw new UsageError("The method is missing, as in chat.Chat/Send.");
  return await call(channel, findMethod(server, name), parsed, signal);
}

async function readTls({ text, flags }: Parsed): Promise<GrpcChannelOptions> {
  const { cacert, cert, key } = text;
  if ((cert === undefined) !== (key === undefined)) {
    throw new UsageError("--cert and --key belong together.");
  }
  if (!flags.tls && cacert === undefined && cert === undefined) return {};
  const tls: { caCerts?: string[]; cert?: string; key?: string } = {};
  if (cacert !== undefined) tls.caCerts = [await readText(cacert)];
  if (cert !== undefined) tls.cert = await readText(cert);
  if (key !== undefined) tls.key = await readText(key);
  return { tls };
}

async function readFiles({ lists }: Parsed): Promise<ReflectedServer> {
  const registry = createRegistry();
  const importPaths = lists.import;
  const options = importPaths.length === 0 ? { registry } : { registry, importPaths };
  const services: ServiceType[] = [];
  for (const path of lists.proto) {
    for (const type of Object.values(await loadProto(path, options))) {
      if (type instanceof ServiceType) services.push(type);
    }
  }
  return { services, registry };
}

function findService({ services }: ReflectedServer, name: string): ServiceType {
  const found = services.find(({ fullName }) => fullName === name) ??
    services.find((service) => service.name === name);
  if (found !== undefined) return found;
  const known = services.map(({ fullName }) => fullName);
  throw new UsageError(`There is no service "${name}".${didYouMean(name, known)}`);
}

function findType(server: ReflectedServer, name: string): ServiceType | MessageType | EnumType {
  const found = server.registry.find(name);
  const isType = found instanceof MessageType || found instanceof EnumType;
  return isType ? found : findService(server, name);
}

function findMethod(server: ReflectedServer, path: string): MethodType {
  const [, service, name] = /^\/?(.+)[/.]([^/.]+)$/.exec(path) ?? [];
  if (service === undefined || name === undefined) {
    throw new UsageError(`"${path}" is not like chat.Chat/Send.`);
  }
  const type = findService(server, service);
  const method = type.method(name);
  if (method !== undefined) return method;
  const meant = didYouMean(name, type.methods.map((each) => each.name));
  throw new UsageError(`${type.fullName} has no method "${name}".${meant}`);
}

function callOptions({ text, lists }: Parsed, signal?: AbortSignal): CallOptions {
  const metadata = new Metadata();
  for (const header of lists.header) {
    const [, name, value] = /^([^:]+):\s*(.*)$/s.exec(header) ?? [];
    if (name === undefined) throw new UsageError(`--header needs "name: value", not "${header}".`);
    metadata.add(name.trim(), value!);
  }
  const seconds = text.timeout === undefined ? undefined : Number(text.timeout);
  if (seconds !== undefined && !(seconds > 0)) {
    throw new UsageError(`--timeout needs a number of seconds, not "${text.timeout}".`);
  }
  return {
    metadata,
    ...(seconds === undefined ? {} : { timeoutMs: seconds * 1_000 }),
    ...(signal === undefined ? {} : { signal }),
  };
}

async function call(
  channel: GrpcChannel,
  method: MethodType,
  parsed: Parsed,
  signal?: AbortSignal,
): Promise<number> {
  const options = callOptions(parsed, signal);
  if (parsed.flags.verbose) {
    options.onMetadata = (metadata) => showMetadata("Header", metadata);
    options.onStatus = ({ metadata }) => showMetadata("Trailer", metadata);
  }
  const { data = "{}" } = parsed.text;
  const chunks = data === "@" || data === "-"
    ? Deno.stdin.readable.pipeThrough(new TextDecoderStream())
    : [data];
  const requests = readRequests(chunks, method);
  const run = grpcClient(method.service, channel)[method.name];
  try {
    const given = method.clientStreaming ? requests : await only(requests);
    const result = run(given, options);
    if (method.serverStreaming) {
      for await (const response of result) show(response, method);
    } else {
      show(await result, method);
    }
    return 0;
  } catch (error) {
    if (!(error instanceof GrpcError)) throw error;
    console.error(printable(error.message));
    return 1;
  }
}

function show(response: object, { output }: MethodType): void {
  console.log(output.toJsonString(response, { indent: 2 }));
}

function showMetadata(what: string, metadata: Metadata): void {
  for (const [name, value] of metadata.toFields()) {
    console.error(printable(`${what} ${name}: ${value}`));
  }
}

async function only(requests: AsyncIterable<unknown>): Promise<unknown> {
  const list: unknown[] = [];
  for await (const request of requests) list.push(request);
  if (list.length > 1) throw new UsageError("The method takes one request, not several.");
  return list[0] ?? {};
}

/** Reads requests that follow each other, each as soon as it is complete. */
async function* readRequests(
  chunks: AsyncIterable<string> | Iterable<string>,
  { input }: MethodType,
): AsyncGenerator<unknown> {
  let text = "";
  let depth = 0;
  let isQuoted = false;
  let at = 0;
  for await (const chunk of chunks) {
    text += chunk;
    for (; at < text.length; at++) {
      const char = text[at];
      if (isQuoted) {
        if (char === "\\") at++;
        else isQuoted = char !== '"';
      } else if (char === '"') {
        isQuoted = true;
      } else if (char === "{") {
        depth++;
      } else if (char === "}" && --depth === 0) {
        yield input.fromJsonString(text.slice(0, at + 1));
        text = text.slice(at + 1);
        at = -1;
      }
    }
  }
  if (text.trim() !== "") throw new UsageError(`The request is not a JSON object: ${text.trim()}`);
}

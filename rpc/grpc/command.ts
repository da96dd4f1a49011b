/**
 * The commands `grpc list`, `grpc describe` and `grpc call`, for the command line of `rpc`.
 *
 * @module
 */
import {
  didYouMean,
  printable,
  readDuration,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import { command, type Given, type Group, showOnly } from "../../_internal/cli/commands.ts";
import { readSecretFile } from "../../_internal/cli/server_options.ts";
import {
  createRegistry,
  EnumType,
  loadProto,
  MessageType,
  type MethodType,
  printDefinition,
  ServiceType,
} from "../protobuf/mod.ts";
import { readText } from "../../_internal/read_text.ts";
import { GrpcChannel, type GrpcChannelOptions } from "./channel.ts";
import { grpcClient } from "./client.ts";
import type { CallOptions } from "./client_call.ts";
import { Metadata } from "./metadata.ts";
import { type ReflectedServer, reflectServer } from "./reflection_client.ts";
import { GrpcError } from "./status.ts";

const OPTIONS = {
  "-d, --data <json>": 'The request; several, one after another, for a stream. "@" or "-" reads ' +
    "them from standard input as they come. [default: {}]",
  "--proto <file>...": "Take the types from this .proto file. [default: by reflection]",
  "-I, --import <folder>...": "Where its imports are looked for.",
  "-H, --header <name: value>...": "Metadata of the call.",
  "--password-file <file>": "Send the password in this file as a bearer token.",
  "--timeout <duration>": "The time for the call, in seconds without a unit.",
  "--tls": "Encrypt the connection.",
  "--cacert <file>": "Trust the authority in this PEM file; implies --tls.",
  "--cert <file>": "The client's certificate.",
  "--key <file>": "Its private key.",
  "-v, --verbose": "Print the metadata of the response.",
} as const;
const LOOKUP_OPTIONS = showOnly(OPTIONS, [
  ...["proto", "import", "header", "password-file", "timeout"] as const,
  ...["tls", "cacert", "cert", "key"] as const,
]);

type Parsed = Given<typeof OPTIONS>;

/** Connects to the address that is the first word, and finds the server's types. */
async function withServer<Result>(
  parsed: Parsed,
  signal: AbortSignal | undefined,
  use: (server: ReflectedServer, channel: GrpcChannel) => Result | Promise<Result>,
): Promise<Result> {
  await using channel = new GrpcChannel(parsed.words[0]!, await readTls(parsed));
  const server = parsed.lists.proto.length === 0
    ? await reflectServer(channel, { call: callOptions(parsed, signal) })
    : await readFiles(parsed);
  return await use(server, channel);
}

/** The commands of `grpc`. */
export const GRPC_COMMANDS: Group<AbortSignal | undefined> = {
  name: "grpc",
  summary: "Call gRPC services by their descriptors.",
  commands: {
    list: command({
      summary: "List the services of a server, or the methods of one of them.",
      usage: "ADDRESS [SERVICE]",
      words: [1, 2],
      options: { ...LOOKUP_OPTIONS, "--json": "Print JSON." },
      examples: ["localhost:50051"],
      async run(parsed, signal) {
        const name = parsed.words[1];
        const shown = await withServer(
          parsed,
          signal,
          (server) =>
            name === undefined
              ? server.services.map(({ fullName }) => fullName)
              : findService(server, name).methods.map((method) => method.path.slice(1)),
        );
        for (const line of parsed.flags.json ? [JSON.stringify(shown)] : shown) console.log(line);
      },
    }),
    describe: command({
      summary: "Print services and types as in their .proto file.",
      usage: "ADDRESS [NAME]",
      words: [1, 2],
      options: LOOKUP_OPTIONS,
      examples: ["localhost:50051 ChatService"],
      async run(parsed, signal) {
        const name = parsed.words[1];
        const found = await withServer(
          parsed,
          signal,
          (server) => name === undefined ? server.services : [findType(server, name)],
        );
        console.log(found.map(printDefinition).join("\n\n"));
      },
    }),
    call: command({
      summary: "Call a method, and print its responses as JSON.",
      usage: "ADDRESS SERVICE/METHOD",
      words: [2, 2],
      options: OPTIONS,
      examples: [`localhost:50051 ChatService/SendMessage -d '{"room":"general","text":"Hi"}'`],
      run: (parsed, signal) =>
        withServer(
          parsed,
          signal,
          (server, channel) => call(channel, findMethod(server, parsed.words[1]!), parsed, signal),
        ),
    }),
  },
};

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
  const passwordFile = text["password-file"];
  if (passwordFile) metadata.set("authorization", `Bearer ${readSecretFile(passwordFile)}`);
  const timeoutMs = readDuration("timeout", text.timeout, "s");
  if (timeoutMs === 0) throw new UsageError("--timeout must be above 0.");
  return {
    metadata,
    ...(timeoutMs === undefined ? {} : { timeoutMs }),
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

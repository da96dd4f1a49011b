/** How a command reaches a node: by a data folder on this machine, or by an address and a token. */
import process from "node:process";
import { UsageError } from "../../../_internal/cli/command_line.ts";
import { commandLine } from "../../../_internal/cli/command_name.ts";
import type { Command } from "../../../_internal/cli/commands.ts";
import { readSecretFile } from "../../../_internal/cli/server_options.ts";
import { authorityOf, isAnyAddress, isLoopback } from "../../../_internal/net/address.ts";
import { absolutePath, homeFolder } from "../../../_internal/platform.ts";
import { sleep } from "../../../_internal/time.ts";
import { PlatformError } from "../platform_error.ts";
import { ANY_NODE, callNode, connectNode, fetchAuthority, parseServer } from "./dial.ts";
import { type NodeFile, nodeFolders, readNodeFile } from "./folder.ts";
import { fingerprintIn } from "./_tokens.ts";

/** The means to call a node that has been verified. */
export interface Connection {
  /** The target of a `GrpcChannel`. It always uses TLS: another user may have taken the port of a node that died. */
  target: string;
  /** The options of that channel. */
  channelOptions: { tls: { caCerts: string[] }; serverName: string };
  /** The admin token, for `authorization: Bearer`. */
  token: string;
  /** The API's URL for people and other programs: plain text where that is accepted. */
  url: string;
}

export type Destination = { data: string } | { server: string; token: string };
type Options = Readonly<Record<string, string | undefined>>;

export const DATA_OPTION = {
  "--data <folder>":
    "A node's folder. [default: GROUNDWORK_PLATFORM_DATA, or ~/.groundwork/platform]",
};

/** Gives a command the options that {@linkcode destinationOf} reads. */
export function withConnection(command: Command<AbortSignal>): Command<AbortSignal> {
  const options = {
    ...command.options,
    ...DATA_OPTION,
    "--server <url>": "A node on another machine, instead of --data.",
    "--password-file <file>": "The token for --server. [default: GROUNDWORK_PLATFORM_TOKEN]",
  };
  return { ...command, options };
}

/** The wait before the next node of a folder is tried beside one that is silent. */
const HEAD_START_MS = 500;

/** Returns the folder of `--data`, of `GROUNDWORK_PLATFORM_DATA`, or `~/.groundwork/platform`. */
export function folderOf({ data }: Options): string {
  const home = homeFolder();
  const folder = data ?? (process.env["GROUNDWORK_PLATFORM_DATA"] || undefined) ??
    (home && `${home}/.groundwork/platform`);
  if (folder === undefined) throw new UsageError("--data needs the node's folder");
  return absolutePath(folder);
}

/** Returns the token in `--password-file` or in `GROUNDWORK_PLATFORM_TOKEN`. */
export function tokenOf({ "password-file": path }: Options): string {
  if (path !== undefined) return readSecretFile(path);
  const token = process.env["GROUNDWORK_PLATFORM_TOKEN"]?.trim();
  if (token) return token;
  throw new UsageError("A token is needed, in --password-file or GROUNDWORK_PLATFORM_TOKEN");
}

/** Reads the options of {@linkcode withConnection}. */
export function destinationOf(options: Options): Destination {
  const { data, server } = options;
  if (data !== undefined && server !== undefined) {
    throw new UsageError("Give --data or --server, not both");
  }
  if (server !== undefined) return { server, token: tokenOf(options) };
  if (options["password-file"] !== undefined) {
    throw new UsageError("--password-file needs --server");
  }
  return { data: folderOf(options) };
}

function describe(address: string, ca: string, token: string, isPlain: boolean): Connection {
  return {
    target: `https://${address}`,
    channelOptions: { tls: { caCerts: [ca] }, serverName: ANY_NODE },
    token,
    url: `${isPlain ? "http" : "https"}://${address}`,
  };
}

/** Returns the connection to a folder's own node, whether or not that runs. */
export function localConnection({ hostname, port, keys }: NodeFile): Connection {
  const host = hostname === "::" ? "::1" : isAnyAddress(hostname) ? "127.0.0.1" : hostname;
  return describe(authorityOf(host, port), keys.authority.cert, keys.token, isLoopback(host));
}

/**
 * Deno's first handshake blocks for 40 ms while the generator of random numbers is seeded. Making a key seeds it on
 * another thread, and the caller can do other work meanwhile.
 */
async function seedTls(): Promise<void> {
  await crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, false, ["sign"]);
}

/**
 * Finds a node that responds. Of a folder with several nodes, it prefers the first.
 *
 * @throws {PlatformError} `not_found` for a folder without a node, `unavailable` if none responds, `unauthorized` if
 * the token is not an admin token of the server's cluster.
 */
export async function connection(destination: Destination): Promise<Connection> {
  await seedTls();
  if ("server" in destination) {
    const { server, token } = destination;
    const { hostname, port } = parseServer(server);
    const { ca } = await fetchAuthority(server, fingerprintIn(token, "admin"));
    return describe(authorityOf(hostname, port), ca, token, isLoopback(hostname));
  }
  const folder = absolutePath(destination.data);
  const found = new AbortController();
  let turn: Promise<unknown> = Promise.resolve();
  const attempts = nodeFolders(folder).map((path) => {
    const candidate = localConnection(readNodeFile(path)!);
    const attempt = turn.then(async () => {
      const authorities = candidate.channelOptions.tls.caCerts;
      const { client } = await connectNode(candidate.target, { authorities }, found.signal);
      found.abort();
      await client.close();
      return candidate;
    });
    const late = turn.then(() => sleep(HEAD_START_MS, { signal: found.signal }));
    turn = Promise.race([attempt.catch(() => {}), late]);
    return attempt;
  });
  try {
    return await Promise.any(attempts);
  } catch (cause) {
    const message = `No node of ${folder} responds. Start it with "${
      commandLine("platform init")
    }"`;
    throw new PlatformError("unavailable", message, { cause });
  } finally {
    found.abort();
  }
}

/** Calls a path below `/cluster/`, with POST if there is a body. The connection lasts as long as the result. */
export async function callCluster(
  to: Destination | Connection,
  path: string,
  signal: AbortSignal,
  body?: BodyInit,
): Promise<Response & AsyncDisposable> {
  const { target, channelOptions, token } = "target" in to ? to : await connection(to);
  const { client } = await connectNode(target, { authorities: channelOptions.tls.caCerts }, signal);
  const init = { signal, ...body !== undefined && { method: "POST", body } };
  const response = await callNode(client, token, path, init).catch(async (error) => {
    await client[Symbol.asyncDispose]();
    throw error;
  });
  return Object.assign(response, { [Symbol.asyncDispose]: () => client[Symbol.asyncDispose]() });
}

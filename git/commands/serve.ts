/**
 * `serve`: hosts the repositories below a folder over smart HTTP. Not one of git's commands.
 *
 * @module
 */
import { readArguments, readPort, UsageError } from "../../parser/command_line.ts";
import { type HttpServer, ListenError, serve } from "../../web/mod.ts";
import { type ByteString, decodeText } from "../_bytes.ts";
import { createGitHost } from "../transport/host.ts";
import type { Cli } from "./_context.ts";

const DEFAULT_PORT = 3000;
const MAX_PORTS_TRIED = 100;
/** A push is one request: as large as the host's own limit on a body. */
const MAX_BODY_BYTES = 2 ** 30;

const USAGE = `usage: git serve --root <folder> [--port 3000] [--host 127.0.0.1] [--read-only]

Hosts the repositories below a folder: plain git clones from it and pushes to it.
A push to a repository that is not there makes it, unless --read-only is given.

Permissions: --allow-net --allow-read --allow-write --allow-env
`;

function readServeArguments(args: string[]) {
  const read = readArguments(args, {
    text: ["root", "port", "host"],
    flags: ["read-only"],
    words: [0, 0],
  });
  if (typeof read === "string") return undefined;
  const { root, port, host = "127.0.0.1" } = read.text;
  if (root === undefined) throw new UsageError("--root needs the folder of the repositories.");
  return { root, port: readPort("port", port), hostname: host, readOnly: read.flags["read-only"] };
}

/** `git serve` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  let parsed: ReturnType<typeof readServeArguments>;
  try {
    parsed = readServeArguments(args.map(decodeText));
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    console.error(`error: ${error.message}\n${USAGE}`);
    return 129;
  }
  if (parsed === undefined) {
    cli.out(USAGE);
    return 0;
  }
  const { root, port, hostname, readOnly } = parsed;
  const handler = createGitHost({
    root,
    create: !readOnly,
    maxBodySize: MAX_BODY_BYTES,
    authorize: ({ write }) => !(write && readOnly),
  });
  let server: HttpServer;
  try {
    server = listen(hostname, port, handler);
  } catch (error) {
    console.error(`fatal: ${(error as Error).message}; choose another with --port`);
    return 128;
  }
  if (!readOnly && !/^(?:127\.|localhost$|::1$)/.test(hostname)) {
    console.log("Warning: everybody who reaches this address can push; --read-only prevents it.");
  }
  console.log(`Hosting ${root} on http://${hostname}:${server.addr.port}/`);
  console.log(`git clone http://${hostname}:${server.addr.port}/<repository>`);
  const stop = (): void => void server.shutdown();
  Deno.addSignalListener("SIGINT", stop);
  Deno.addSignalListener("SIGTERM", stop);
  await server.finished;
  Deno.removeSignalListener("SIGINT", stop);
  Deno.removeSignalListener("SIGTERM", stop);
  return 0;
}

function listen(
  hostname: string,
  asked: number | undefined,
  handler: (request: Request) => Promise<Response>,
): HttpServer {
  const first = asked ?? DEFAULT_PORT;
  for (let port = first;; port++) {
    try {
      return serve({ port, hostname, limits: { bodyBytes: MAX_BODY_BYTES } }, handler);
    } catch (error) {
      const taken = error instanceof ListenError && error.code === "in_use";
      if (!taken || asked !== undefined || port >= first + MAX_PORTS_TRIED) throw error;
      console.error(`Port ${port} is taken, trying ${port + 1}`);
    }
  }
}

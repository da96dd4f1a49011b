/**
 * `serve`: hosts the repositories below a folder over smart HTTP. Not one of git's commands.
 *
 * @module
 */
import { readArguments, readPort, UsageError } from "../../_internal/cli/command_line.ts";
import { decodeText as decodeFileText } from "../../_internal/text_file.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import { type HttpServer, ListenError, serve } from "../../web/mod.ts";
import { type ByteString, decodeText, encodeText, fromByteString } from "../_bytes.ts";
import { accessRules } from "../transport/access_rules.ts";
import { createGitHost } from "../transport/host.ts";
import type { Cli } from "./_cli.ts";

const DEFAULT_PORT = 3000;
const MAX_PORTS_TRIED = 100;
/** A push is one request: as large as the host's own limit on a body. */
const MAX_BODY_BYTES = 2 ** 30;

const USAGE =
  `usage: git serve --root <folder> [--port 3000] [--host 127.0.0.1] [--read-only] [--auth <file>]

Hosts the repositories below a folder: plain git clones from it and pushes to it.
A push to a repository that is not there makes it, unless --read-only is given.

Each line of the --auth file grants access; everything else is refused:
    <user> <password or token> read|write <repository pattern>...
    *      -                   read|write <repository pattern>...

Permissions: --allow-net --allow-read --allow-write --allow-env
`;

function readServeArguments(args: string[]) {
  const read = readArguments(args, {
    text: ["root", "port", "host", "auth"],
    flags: ["read-only"],
    words: [0, 0],
  });
  if (typeof read === "string") return undefined;
  const { root, auth, port, host = "127.0.0.1" } = read.text;
  if (root === undefined) throw new UsageError("--root needs the folder of the repositories.");
  return {
    root,
    auth,
    port: readPort("port", port),
    hostname: host,
    readOnly: read.flags["read-only"],
  };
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
  const { root, auth, port, hostname, readOnly } = parsed;
  const rules = auth === undefined
    ? () => true
    : accessRules(decodeFileText(fromByteString(cli.readArgument(encodeText(auth)))).text);
  const stopping = new AbortController();
  const handler = createGitHost({
    signal: stopping.signal,
    root,
    create: !readOnly,
    maxBodySize: MAX_BODY_BYTES,
    list: true,
    authorize: (access) => !(access.write && readOnly) && rules(access),
  });
  let server: HttpServer;
  try {
    server = listen(hostname, port, handler);
  } catch (error) {
    console.error(`fatal: ${(error as Error).message}; choose another with --port`);
    return 128;
  }
  if (!readOnly && auth === undefined && !/^(?:127\.|localhost$|::1$)/.test(hostname)) {
    console.log(
      "Warning: everybody who reaches this address can push; --auth or --read-only prevents it.",
    );
  }
  console.log(`Hosting ${root} on http://${hostname}:${server.addr.port}/`);
  console.log(`git clone http://${hostname}:${server.addr.port}/<repository>`);
  using _signals = onStopSignal(() => void server.shutdown());
  await server.finished;
  stopping.abort();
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

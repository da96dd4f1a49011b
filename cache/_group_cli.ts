/** The command `group`: one peer of a distributed cache over a slow demonstration store. */
import { readArguments, readPort, UsageError } from "../_internal/cli/command_line.ts";
import { type HttpServer, serve } from "../web/server/mod.ts";
import { sleep } from "../_internal/time.ts";
import { startOnFreePort } from "../_internal/net/free_port.ts";
import { Group } from "./group.ts";
import { PeerPool } from "./peer_pool.ts";

const DEFAULT_PORT = 8001;
const GROUP_BYTES = 64 * 2 ** 20;
/** How long the demonstration store takes, so that a hit can be told from a load. */
const STORE_DELAY_MS = 100;
const MAX_SCORE = 1_000;

/** The parsed arguments of `group`. */
export interface GroupArguments {
  port: number | undefined;
  host: string;
  peers: string[];
  secret: string;
}

/**
 * Reads the arguments after `group`.
 *
 * @throws {UsageError} If they make no sense; the message says which and what to do.
 */
export function parseGroupArguments(
  args: readonly string[],
): GroupArguments | "help" | "version" {
  const parsed = readArguments(args, { text: ["port", "host", "peers", "secret"], words: [0, 0] });
  if (typeof parsed === "string") return parsed;
  const { port, host = "127.0.0.1", peers: list = "", secret = "" } = parsed.text;
  const peers = list.split(",").filter((peer) => peer !== "");
  const bad = peers.find((peer) => !/^https?:\/\//.test(peer) || !URL.canParse(peer));
  if (bad !== undefined) throw new UsageError(`--peers wants URLs, not "${bad}"`);
  return { port: readPort("port", port), host, peers, secret };
}

/** Starts the peer, on the port asked for or on the next free one from the default. */
export async function startGroup(
  options: GroupArguments,
  log: (line: string) => void,
): Promise<HttpServer> {
  // The server has to listen before its own URL is known.
  let handler = (_: Request): Promise<Response> =>
    Promise.resolve(new Response(null, { status: 503 }));
  const server = await startOnFreePort(
    options.port ?? DEFAULT_PORT,
    (port) => serve({ port, hostname: options.host }, (request) => handler(request)),
    { tries: options.port === undefined ? undefined : 1 },
  );
  const self = `http://${options.host}:${server.addr.port}`;
  const scores = new Group({
    name: "scores",
    maxBytes: GROUP_BYTES,
    async load(key, signal) {
      log(`Loading "${key}" from the slow store`);
      await sleep(STORE_DELAY_MS, { signal });
      signal.throwIfAborted();
      let score = 0;
      for (const char of key) score = (score * 31 + char.codePointAt(0)!) % MAX_SCORE;
      return new TextEncoder().encode(String(score));
    },
  });
  const pool = new PeerPool({
    self,
    peers: options.peers,
    ...(options.secret === "" ? {} : { secret: options.secret }),
  });
  pool.register(scores);
  handler = async (request) => {
    const url = new URL(request.url);
    if (url.pathname === "/stats") {
      return Response.json({ self, ...scores.stats(), peers: pool.states() });
    }
    if (url.pathname !== "/api") return await pool.fetch(request);
    const key = url.searchParams.get("key");
    if (key === null) return new Response("Ask /api?key=…\n", { status: 400 });
    return new Response(await scores.get(key, request.signal));
  };
  log(`Peer of the group "scores" on ${self}: curl '${self}/api?key=Tom', ${self}/stats`);
  return server;
}

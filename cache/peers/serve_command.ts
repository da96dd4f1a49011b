/** `cache serve`: one peer of a distributed cache over a slow demonstration store. */
import { UsageError } from "../../_internal/cli/command_line.ts";
import { type Command, command } from "../../_internal/cli/commands.ts";
import {
  readServerFlags,
  serverFlags,
  type ServerSettings,
} from "../../_internal/cli/server_options.ts";
import { logEntry } from "../../_internal/log.ts";
import { refuseLiteralSecrets } from "../../_internal/net/literal_secret.ts";
import { urlOf } from "../../_internal/net/address.ts";
import { passwordRefusal, Secrets } from "../../_internal/net/secret.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import { type HttpServer, serve } from "../../web/server/mod.ts";
import { sleep } from "../../_internal/time.ts";
import { startOnFreePort } from "../../_internal/net/free_port.ts";
import { Group } from "../group.ts";
import { PeerPool } from "../peer_pool.ts";

const DEFAULT_PORT = 8001;
const GROUP_BYTES = 64 * 2 ** 20;
/** How long the demonstration store takes, so that a hit can be told from a load. */
const STORE_DELAY_MS = 100;
const MAX_SCORE = 1_000;

/** The settings of a peer. `password` is required of everyone, `secret` only of peers. */
export interface GroupSettings extends ServerSettings {
  peers: string[];
  secret?: string | undefined;
}

/** Starts the peer, on the port asked for or on the next free one from the default. */
export async function startGroup(
  options: GroupSettings,
): Promise<{ server: HttpServer; self: string }> {
  const { hostname = "127.0.0.1", tls, log, password, secret = password } = options;
  // The server has to listen before its own URL is known.
  let handler = (_: Request): Promise<Response> =>
    Promise.resolve(new Response(null, { status: 503 }));
  const server = await startOnFreePort(
    options.port ?? DEFAULT_PORT,
    (port) =>
      serve(
        { port, hostname, log, lazyRequests: true, fixedAddress: true, ...tls && { tls } },
        (request) => handler(request),
      ),
    { tries: options.port === undefined ? undefined : 1 },
  );
  const self = urlOf(tls ? "https" : "http", { hostname, port: server.addr.port });
  const scores = new Group({
    name: "scores",
    maxBytes: GROUP_BYTES,
    async load(key, signal) {
      log(logEntry("info", "loading from the slow store", { key }));
      await sleep(STORE_DELAY_MS, { signal });
      signal.throwIfAborted();
      let score = 0;
      for (const char of key) score = (score * 31 + char.codePointAt(0)!) % MAX_SCORE;
      return new TextEncoder().encode(String(score));
    },
  });
  const pool = new PeerPool({ self, peers: options.peers, ...secret && { secret } });
  pool.register(scores);
  refuseLiteralSecrets("the cache", { password });
  const secrets = new Secrets(password);
  handler = async (request) => {
    const refusal = passwordRefusal(secrets, request);
    if (refusal !== undefined) return refusal;
    const url = new URL(request.url);
    if (url.pathname === "/stats") {
      return Response.json({ self, ...scores.stats(), peers: pool.states() });
    }
    if (url.pathname !== "/api") return await pool.fetch(request);
    const key = url.searchParams.get("key");
    if (key === null) return new Response("Ask /api?key=…\n", { status: 400 });
    return new Response(await scores.get(key, request.signal));
  };
  return { server, self };
}

const { "--data <folder>": _, ...SERVER_FLAGS } = serverFlags(DEFAULT_PORT);

export const SERVE_GROUP: Command<void> = command({
  summary: "Run one peer of a distributed cache, over a demonstration store.",
  options: {
    ...SERVER_FLAGS,
    "--password-file <file>": "Require the password in this file, of clients and of peers.",
    "--peers <urls>": "The base URLs of all peers, separated by commas.",
    "--secret <text>": "Require this secret of peers only.",
  },
  refuses: { data: "a peer holds only copies, in memory" },
  details: "If the default port is taken, the next free one is used. Needs --allow-net.",
  examples: ["--port 8001 --peers http://127.0.0.1:8001,http://127.0.0.1:8002"],
  async run({ text }) {
    const peers = (text.peers ?? "").split(",").filter((peer) => peer !== "");
    const bad = peers.find((peer) => !/^https?:\/\//.test(peer) || !URL.canParse(peer));
    if (bad !== undefined) throw new UsageError(`--peers needs URLs, not "${bad}".`);
    if (text.secret && text["password-file"]) {
      throw new UsageError("Give --password-file or --secret, not both.");
    }
    const common = readServerFlags(text, console.error);
    const { server, self } = await startGroup({ ...common, peers, secret: text.secret });
    using _ = onStopSignal(() => void server.close(), { stopNow: () => Deno.exit(1) });
    console.log(`Peer of the group "scores" on ${self}: curl '${self}/api?key=Tom', ${self}/stats`);
    await server.finished;
  },
});

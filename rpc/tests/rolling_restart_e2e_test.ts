// Needs Deno: each server is a process that gets SIGTERM.
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { IS_SOAK, setting } from "../../_internal/testing/settings.ts";
import { sleep } from "../../_internal/time.ts";
import { BrowserRpcClient } from "../browser.ts";
import { Items } from "../grpc/_test_service.ts";
import { BalancedChannel, grpcClient } from "../grpc/mod.ts";
import { HttpRpcClient } from "../http/mod.ts";
import { BalancedClient, RpcError } from "../mod.ts";
import type { AnyClient } from "./_test_clients.ts";
import type { Setup } from "./_test_restarting_server.ts";

const IS_FULL = IS_SOAK || Boolean(setting("GROUNDWORK_FULL"));
const CALLS = IS_FULL ? 50_000 : 600;
const SERVERS = IS_FULL ? 3 : 2;
const LOOPS = 40;
/** How long the client reads nothing after each SIGTERM. */
const BLOCKED_MS = IS_FULL ? 1_000 : 200;
const PROGRAM = import.meta.resolve("./_test_restarting_server.ts");
const { ca, cert, key } = makeCertificates();

class ServerProcess {
  port = 0;
  readonly #child: Deno.ChildProcess;
  readonly #output: ReadableStream<string>;

  private constructor(setup: Setup) {
    this.#child = new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", ...STD_FLAGS, PROGRAM, JSON.stringify(setup)],
      stdout: "piped",
    }).spawn();
    this.#output = this.#child.stdout.pipeThrough(new TextDecoderStream());
  }

  static async start(setup: Setup): Promise<ServerProcess> {
    const server = new ServerProcess(setup);
    const reader = server.#output.getReader();
    server.port = JSON.parse((await reader.read()).value!);
    reader.releaseLock();
    return server;
  }

  /** Shuts it down, and returns the ids of the calls that it ran. */
  async stop(): Promise<number[]> {
    this.#child.kill("SIGTERM");
    const output = (await Array.fromAsync(this.#output)).join("");
    await this.#child.status;
    return JSON.parse(output);
  }
}

interface Transport {
  kind: Setup["kind"];
  scheme: string;
  connect(urls: string[]): Promise<AnyClient>;
}

function balanced(urls: string[]): Promise<AnyClient> {
  return BalancedClient.connect(urls, { caCerts: [ca] });
}

function grpc(urls: string[]): Promise<AnyClient> {
  const tls = urls[0]!.startsWith("https:") && { caCerts: [ca] };
  const channel = new BalancedChannel(urls.map((url) => new URL(url).host), { tls });
  const client = grpcClient(Items, channel);
  return Promise.resolve({
    call: async (_name, args) => (await client.get({ text: "", count: args![0] as number })).count,
    [Symbol.asyncDispose]: () => channel.close(),
  });
}

/** Stands in for a load balancer: a call moves on only if it certainly has not run. */
function inTurn(connect: (url: string) => Promise<AnyClient>): Transport["connect"] {
  return async (urls) => {
    const clients = await Promise.all(urls.map(connect));
    let turn = 0;
    return {
      async call(name, args) {
        const first = turn++;
        for (let moves = 0;; moves++) {
          try {
            return await clients[(first + moves) % clients.length]!.call(name, args);
          } catch (error) {
            const mayMove = error instanceof RpcError && error.notStarted;
            if (!mayMove || moves === 2 * clients.length) throw error;
          }
        }
      },
      async [Symbol.asyncDispose]() {
        await Promise.all(clients.map((client) => client[Symbol.asyncDispose]()));
      },
    };
  };
}

const TRANSPORTS: Record<string, Transport> = {
  "TCP": { kind: "socket", scheme: "tcp", connect: balanced },
  "TLS": { kind: "socket", scheme: "tls", connect: balanced },
  "a Unix socket": { kind: "socket", scheme: "unix", connect: balanced },
  "an HTTP tunnel": { kind: "web", scheme: "http", connect: balanced },
  "a WebSocket": { kind: "web", scheme: "ws", connect: balanced },
  "a secure WebSocket": { kind: "web", scheme: "wss", connect: balanced },
  "the platform's WebSocket": {
    kind: "web",
    scheme: "ws",
    connect: inTurn((url) => BrowserRpcClient.connect(url)),
  },
  "a connection of requests": {
    kind: "web",
    scheme: "http",
    connect: inTurn((url) => BrowserRpcClient.connect(url, { transport: "fetch" })),
  },
  "plain requests": {
    kind: "web",
    scheme: "http",
    connect: inTurn((url) => Promise.resolve(new HttpRpcClient(url, { retries: 0 }))),
  },
  "gRPC": { kind: "grpc", scheme: "http", connect: grpc },
  "gRPC with TLS": { kind: "grpc", scheme: "https", connect: grpc },
};

const NAMES = IS_FULL ? Object.keys(TRANSPORTS) : ["TLS", "a WebSocket", "plain requests", "gRPC"];

for (const name of NAMES) {
  const { kind, scheme, connect } = TRANSPORTS[name]!;
  Deno.test(`A rolling restart fails no call of a busy client, over ${name}`, async () => {
    using folder = temporaryFolder();
    const setups = Array.from({ length: SERVERS }, (_, index): Setup => ({
      kind,
      port: 0,
      path: scheme === "unix" ? `${folder.path}/${index}` : undefined,
      tls: ["tls", "wss", "https"].includes(scheme) ? { cert, key } : undefined,
    }));
    const servers = await Promise.all(setups.map(ServerProcess.start));
    const urls = setups.map(({ path }, index) =>
      path === undefined ? `${scheme}://127.0.0.1:${servers[index]!.port}` : `unix:${path}`
    );

    const ran: number[][] = [];
    const failures: string[] = [];
    let calls = 0;
    let isOver = false;
    try {
      await using client = await connect(urls);
      const makeCall = async () => {
        const id = calls++;
        const result = await client.call("Ids.add", [id]).catch(String);
        if (result === id) return;
        failures.push(String(result));
        await sleep(1);
      };
      const work = Array.from({ length: LOOPS }, async () => {
        while (!isOver) await makeCall();
      });
      const makeShareOfCalls = async () => {
        const goal = calls + CALLS / (SERVERS + 1);
        while (calls < goal) await sleep(5);
      };

      for (const [index, server] of servers.entries()) {
        await makeShareOfCalls();
        const stopped = server.stop();
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, BLOCKED_MS);
        // Several writes, before anything is read.
        for (let count = 0; count < 8; count++) {
          work.push(makeCall());
          for (let turn = 0; turn < 30; turn++) await undefined;
        }
        ran.push(await stopped);
        servers[index] = await ServerProcess.start({ ...setups[index]!, port: server.port });
      }
      await makeShareOfCalls();
      isOver = true;
      await Promise.all(work);
    } finally {
      isOver = true;
      ran.push(...await Promise.all(servers.map((server) => server.stop())));
    }

    assertEquals([...new Set(failures)], [], `${failures.length} of ${calls} calls failed`);
    assertEquals([ran.flat().length, new Set(ran.flat()).size], [calls, calls]);
  });
}

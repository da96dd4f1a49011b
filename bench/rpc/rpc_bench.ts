/**
 * Calls from one process to another on the same machine: one at a time, and a thousand at once, against capnweb, tRPC and birpc as their
 * documentation shows them, and against bytes that a TCP server sends back. capnweb and birpc take any transport:
 * they get lines over TCP, since two messages in a row take 40 ms over Deno's WebSocket. The servers run in a process of their own, this file again.
 */
import { createTRPCClient, httpBatchLink } from "npm:@trpc/client@11.25.2";
import { initTRPC } from "npm:@trpc/server@11.25.2";
import { fetchRequestHandler } from "npm:@trpc/server@11.25.2/adapters/fetch";
import { createBirpc } from "npm:birpc@4.2.0";
import { RpcSession, RpcTarget, type RpcTransport } from "npm:capnweb@0.12.0";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { BalancedClient, type BalancedClientOptions, RpcClient, RpcServer } from "../../rpc/mod.ts";
import { bench, takeTurns } from "./_turns.ts";
import { IS_WHOLE } from "../_only.ts";

interface Pair {
  a: number;
  b: number;
}

class Arith {
  multiply({ a, b }: Pair): number {
    return a * b;
  }
}

class CapnwebArith extends RpcTarget {
  multiply({ a, b }: Pair): number {
    return a * b;
  }
}

/** Lines over TCP; those of one turn go out together. */
class LineTransport implements RpcTransport {
  readonly #connection: Deno.TcpConn;
  readonly #lines: string[] = [];
  #output = "";
  #writing = false;
  #wake: (() => void) | undefined;

  constructor(connection: Deno.TcpConn) {
    this.#connection = connection;
    connection.setNoDelay(true);
    void this.#read();
  }

  async #read(): Promise<void> {
    let rest = "";
    for await (const text of this.#connection.readable.pipeThrough(new TextDecoderStream())) {
      const lines = (rest + text).split("\n");
      rest = lines.pop()!;
      this.#lines.push(...lines);
      this.#wake?.();
    }
  }

  send(message: string): Promise<void> {
    this.#output += `${message}\n`;
    if (!this.#writing) {
      this.#writing = true;
      queueMicrotask(() => this.#write());
    }
    return Promise.resolve();
  }

  async #write(): Promise<void> {
    while (this.#output !== "") {
      let bytes = new TextEncoder().encode(this.#output);
      this.#output = "";
      while (bytes.length > 0) bytes = bytes.subarray(await this.#connection.write(bytes));
    }
    this.#writing = false;
  }

  async receive(): Promise<string> {
    while (this.#lines.length === 0) await new Promise<void>((resolve) => this.#wake = resolve);
    return this.#lines.shift()!;
  }

  /** For birpc, which is called with each message. */
  async forEach(receive: (message: string) => void): Promise<void> {
    for (;;) receive(await this.receive());
  }
}

function birpcOver<Remote extends object>(transport: LineTransport, functions: object) {
  return createBirpc<Remote, object>(functions, {
    post: (message) => void transport.send(message),
    on: (receive) => void transport.forEach(receive),
    serialize: JSON.stringify,
    deserialize: JSON.parse,
  });
}

const t = initTRPC.create();
const router = t.router({
  multiply: t.procedure.input((value: unknown) => value as Pair)
    .mutation(({ input }) => input.a * input.b),
});

interface Ports {
  ours: number;
  echo: number;
  capnweb: number;
  birpc: number;
  trpc: number;
}

/** Serves everything until the process is ended. */
async function serveAll(): Promise<void> {
  const ours = await RpcServer.start({ port: 0, services: { Arith: new Arith() } });
  const listen = (serve: (connection: Deno.TcpConn) => void): number => {
    const listener = Deno.listen({ port: 0, hostname: "127.0.0.1" });
    void (async () => {
      for await (const connection of listener) serve(connection);
    })();
    return listener.addr.port;
  };
  const web = Deno.serve(
    { port: 0, hostname: "127.0.0.1", onListen() {} },
    (req) => fetchRequestHandler({ endpoint: "/trpc", req, router }),
  );
  const ports: Ports = {
    ours: ours.port,
    echo: listen(async (connection) => {
      connection.setNoDelay(true);
      const buffer = new Uint8Array(1_024);
      for (let count; (count = await connection.read(buffer)) !== null;) {
        await connection.write(buffer.subarray(0, count));
      }
    }),
    capnweb: listen((connection) => {
      new RpcSession(new LineTransport(connection), new CapnwebArith());
    }),
    birpc: listen((connection) => {
      birpcOver(new LineTransport(connection), { multiply: ({ a, b }: Pair) => a * b });
    }),
    trpc: web.addr.port,
  };
  console.log(JSON.stringify(ports));
}

/** Starts the servers and adds the benchmarks. */
async function addBenches(): Promise<void> {
  const server = new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", "--no-check", ...STD_FLAGS, import.meta.url, "serve"],
    stdout: "piped",
  }).spawn();
  addEventListener("unload", () => server.kill("SIGKILL"));
  const reader = server.stdout.pipeThrough(new TextDecoderStream()).getReader();
  const ports: Ports = JSON.parse((await reader.read()).value!);
  reader.releaseLock();
  server.unref();

  const ours = (await RpcClient.connect(`tcp://127.0.0.1:${ports.ours}`)).service<Arith>("Arith");
  const connect = async (port: number) => new LineTransport(await Deno.connect({ port }));
  const capnweb = new RpcSession<CapnwebArith>(await connect(ports.capnweb)).getRemoteMain();
  const birpc = birpcOver<{ multiply(pair: Pair): number }>(await connect(ports.birpc), {});
  const trpc = createTRPCClient<typeof router>({
    links: [httpBatchLink({ url: `http://127.0.0.1:${ports.trpc}/trpc` })],
  });
  const echo = await Deno.connect({ port: ports.echo });
  echo.setNoDelay(true);
  const bytes = new Uint8Array(24);
  const buffer = new Uint8Array(1_024);

  const peers: [name: string, multiply: (pair: Pair) => PromiseLike<unknown>][] = [
    ["groundwork", (pair) => ours.multiply(pair)],
    ["capnweb", (pair) => capnweb.multiply(pair)],
    ["birpc", (pair) => birpc.multiply(pair)],
    ["tRPC", (pair) => trpc.multiply.mutate(pair)],
  ];
  for (const [name, multiply] of peers) {
    const baseline = name === "groundwork";
    if (await multiply({ a: 7, b: 8 }) !== 56) throw new Error(`${name} can't multiply`);
    bench({
      name,
      group: "RPC: one call at a time",
      baseline,
      async fn() {
        await multiply({ a: 7, b: 8 });
      },
    });
    bench({
      name,
      group: "RPC: 1,000 calls at once",
      baseline,
      async fn() {
        await Promise.all(Array.from({ length: 1_000 }, (_, a) => multiply({ a, b: 8 })));
      },
    });
  }
  bench({
    name: "TCP echo of 24 bytes",
    group: "RPC: one call at a time",
    async fn() {
      await echo.write(bytes);
      await echo.read(buffer);
    },
  });
}

/**
 * What a second call for late ones does to the slowest of 100, where two of 100 calls take half a second for no reason
 * of their own. How many calls the servers got for each that was made stands in the name.
 */
async function measureHedging(): Promise<void> {
  const calls = 2_000;
  let served = 0;
  const service = {
    async get(): Promise<number> {
      const straggles = Math.random() < 0.02;
      served++;
      await new Promise((resolve) => setTimeout(resolve, straggles ? 500 : 1));
      return 1;
    },
  };
  const servers = await Promise.all(
    Array.from({ length: 3 }, () => RpcServer.start({ services: { Store: service } })),
  );
  const slowest = async (options: BalancedClientOptions): Promise<number> => {
    await using client = await BalancedClient.connect(servers.map((server) => server.url), {
      idempotent: ["Store.get"],
      ...options,
    });
    const timesMs: number[] = [];
    for (const measured of [false, true]) {
      served = 0;
      let left = calls;
      await Promise.all(Array.from({ length: 20 }, async () => {
        while (left-- > 0) {
          const start = performance.now();
          await client.call("Store.get");
          if (measured) timesMs.push(performance.now() - start);
        }
      }));
    }
    return timesMs.sort((a, b) => a - b)[Math.floor(timesMs.length * 0.99)]!;
  };
  const plainMs = await slowest({});
  const hedgedMs = await slowest({ hedging: {} });
  await Promise.all(servers.map((server) => server.close()));
  console.log(JSON.stringify({
    group: `RPC: 99th percentile with hedging, at ${(served / calls).toFixed(2)} times the load`,
    unit: "ms",
    ours: hedgedMs,
    peer: "groundwork without hedging",
    peerValue: plainMs,
    ratio: plainMs / hedgedMs,
  }));
}

if (Deno.args[0] === "serve") await serveAll();
else {
  if (IS_WHOLE) await measureHedging();
  await addBenches();
  await takeTurns({ rounds: IS_WHOLE ? 40 : 16, sliceMs: 150 });
  // The peers' clients keep their connections open.
  Deno.exit();
}

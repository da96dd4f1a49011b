import { assert, assertEquals } from "@std/assert";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { succeeds } from "../../_internal/testing/programs.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import type { ConsolePage, Service } from "./service.ts";
import { Stack } from "./stack.ts";
import { webConsole } from "../services/console/service.ts";

/** What handles requests that carry a number: it notes those that it has begun. */
type Count = (request: Request) => Promise<Response>;

/** Something that listens on a port, and is started and stopped again and again. */
interface Restartable {
  start(): Promise<void>;
  stop(): Promise<void>;
}

const nginx = succeeds("nginx", "-v");
/** Restarts of each server; all 500 take a few minutes. */
const RESTARTS = IS_SOAK ? 500 : 20;
const CLIENTS = 10;

function stackOn(port: number, dataDir: string, count: Count): Restartable {
  let stack: Stack;
  const page: ConsolePage = {
    path: "/count",
    title: "Count",
    mount: (console) => console.post("/", (c) => count(c.req)),
  };
  const service: Service = {
    name: "count",
    description: "Counts.",
    state: "running",
    endpoints: [],
    page,
    start: () => Promise.resolve(),
    stop: () => Promise.resolve(),
  };
  return {
    start() {
      stack = new Stack([service, webConsole({ port })], { dataDir, log: () => {} });
      return stack.start();
    },
    stop: () => stack.stop(),
  };
}

function denoOn(port: number, count: Count): Restartable {
  let server: Deno.HttpServer;
  return {
    async start() {
      const options = { hostname: "127.0.0.1", port, onListen: () => {} };
      for (;;) {
        try {
          server = Deno.serve(options, count);
          return;
        } catch (error) {
          if (!(error instanceof Deno.errors.AddrInUse)) throw error;
          await new Promise((resolve) => setTimeout(resolve, 5));
        }
      }
    },
    stop: () => server.shutdown(),
  };
}

/** Runs nginx in front of two servers, one of which is always up; where it listens. */
async function startProxy(
  folder: string,
  ports: readonly number[],
): Promise<{ url: string; stop: () => Promise<void> }> {
  const port = freePort();
  await Deno.writeTextFile(
    `${folder}/nginx.conf`,
    `daemon off; master_process off; worker_processes 1; pid ${folder}/pid; error_log ${folder}/error.log crit;
events { worker_connections 256; }
http {
  access_log off;
  client_body_temp_path ${folder}/body; proxy_temp_path ${folder}/proxy;
  fastcgi_temp_path ${folder}/a; uwsgi_temp_path ${folder}/b; scgi_temp_path ${folder}/c;
  upstream servers { ${
      ports.map((one) => `server 127.0.0.1:${one} max_fails=0;`).join(" ")
    } keepalive 16; }
  server {
    listen 127.0.0.1:${port};
    location / { proxy_pass http://servers; proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host localhost; }
  }
}`,
  );
  const process = new Deno.Command("nginx", {
    args: ["-p", folder, "-c", `${folder}/nginx.conf`],
    stdout: "null",
    stderr: "null",
  }).spawn();
  const url = `http://127.0.0.1:${port}/count`;
  for (;;) {
    const response = await fetch(url, { method: "POST" }).catch(() => undefined);
    await response?.body?.cancel();
    if (response !== undefined) break;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  return {
    url,
    async stop() {
      process.kill("SIGTERM");
      await process.status;
    },
  };
}

interface Outcome {
  readonly answered: number;
  /** Requests that a server had begun and whose answer never came. */
  readonly lost: number;
  readonly badGateways: number;
}

/** Restarts two servers in turn while clients post through the proxy. */
async function measure(make: (port: number, count: Count) => Restartable): Promise<Outcome> {
  const folder = await Deno.makeTempDir();
  const begun = new Set<string>();
  const count: Count = async (request) => {
    const id = await request.text();
    begun.add(id);
    await new Promise((resolve) => setTimeout(resolve, 2));
    return new Response(id);
  };
  const ports = [freePort(), freePort()];
  const servers = ports.map((port) => make(port, count));
  for (const server of servers) await server.start();
  const proxy = await startProxy(folder, ports);
  let isRunning = true;
  let answered = 0;
  let badGateways = 0;
  let lost = 0;
  const clients = Array.from({ length: CLIENTS }, async (_, client) => {
    for (let number = 0; isRunning; number++) {
      const id = `${client}-${number}`;
      const response = await fetch(proxy.url, { method: "POST", body: id });
      const text = await response.text();
      if (response.status === 200 && text === id) answered++;
      else {
        if (response.status === 502) badGateways++;
        if (begun.has(id)) lost++;
      }
    }
  });
  for (let round = 0; round < RESTARTS; round++) {
    const server = servers[round % 2]!;
    await server.stop();
    await server.start();
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  isRunning = false;
  await Promise.all(clients);
  await proxy.stop();
  for (const server of servers) await server.stop();
  await Deno.remove(folder, { recursive: true });
  return { answered, lost, badGateways };
}

ifAllowed.test(
  `restarts behind nginx lose no request that had begun${
    nginx ? "" : " (ignored: there is no nginx in PATH)"
  }`,
  { ignore: !nginx },
  async () => {
    const dataDir = await Deno.makeTempDir();
    let instance = 0;
    const ours = await measure((port, count) => stackOn(port, `${dataDir}/${instance++}`, count));
    const peer = await measure(denoOn);
    console.log(`${RESTARTS} restarts: the stack ${JSON.stringify(ours)}`);
    console.log(`${RESTARTS} restarts: Deno.serve ${JSON.stringify(peer)}`);
    assert(ours.answered > RESTARTS);
    assertEquals(ours.lost, 0);
    assert(ours.badGateways <= peer.badGateways);
    await Deno.remove(dataDir, { recursive: true });
  },
);

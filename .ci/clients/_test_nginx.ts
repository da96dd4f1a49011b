// @ts-nocheck: tests need no type annotations
/** A real nginx in front of a test's server. */
import { existsSync } from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { until } from "../../_internal/testing/until.ts";

const TEMPORARY = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
const MAX_STARTS = 5;

/** Starts nginx on two ports, which count as two hosts. `options` follow each `listen`. */
export async function startNginx(locations, options = "") {
  const folder = temporaryFolder();
  const { path } = folder;
  // Another process can take a port before nginx does.
  for (let start = 0; start < MAX_STARTS; start++) {
    const addresses = [freePort(), freePort()].map((port) => `127.0.0.1:${port}`);
    Deno.writeTextFileSync(
      `${path}/nginx.conf`,
      `daemon off; master_process off; pid ${path}/pid; events {}
      http {
        access_log off; client_max_body_size 0; proxy_read_timeout 1h; grpc_read_timeout 1h;
        ${TEMPORARY.map((kind) => `${kind}_temp_path ${path}/${kind};`).join(" ")}
        server {
          ${addresses.map((address) => `listen ${address} ${options};`).join(" ")}
          ${locations}
        }
      }`,
    );
    const args = ["-e", `${path}/error.log`, "-c", `${path}/nginx.conf`];
    const child = new Deno.Command(findProgram("nginx"), { args, stderr: "null" }).spawn();
    let hasEnded = false;
    const ended = child.status.then(() => hasEnded = true);
    await until(() => hasEnded || existsSync(`${path}/pid`));
    if (hasEnded) continue;

    return {
      addresses,
      async [Symbol.asyncDispose]() {
        // nginx can miss a gentler signal that comes just before it waits for events.
        child.kill("SIGKILL");
        await ended;
        folder[Symbol.dispose]();
      },
    };
  }
  throw new Error(`Cannot start nginx: ${Deno.readTextFileSync(`${path}/error.log`)}`);
}

/** Returns the response for which nginx closes the client's connection without a word. */
export const hangUp = () => new Response(null, { headers: { "x-accel-redirect": "/hang-up" } });

/** Serves many sites behind nginx. Each has its handler, and the first part of the path for a name. */
export async function startSites() {
  const handlers = [];
  const server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    async (request) => {
      // A client may leave in the middle of its request.
      const body = await request.bytes().catch(() => undefined);
      if (body === undefined) return hangUp();

      const { pathname } = new URL(request.url);
      return await handlers[pathname.split("/")[1]](request, body);
    },
  );
  const nginx = await startNginx(`
    location = /hang-up { return 444; }
    location / {
      proxy_pass http://127.0.0.1:${server.addr.port};
      proxy_set_header Host $http_host;
      proxy_set_header X-Transfer-Encoding $http_transfer_encoding;
    }`);

  return {
    addresses: nginx.addresses,
    /** Adds a site, and returns its name. */
    add: (handler) => `${handlers.push(handler) - 1}`,
    async [Symbol.asyncDispose]() {
      await nginx[Symbol.asyncDispose]();
      await server.shutdown();
    },
  };
}

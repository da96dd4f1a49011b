/**
 * The reverse proxy under 64 HTTP/1.1 connections, against nginx, haproxy and http-proxy-3. Each has one
 * thread, keeps its connections to the same origin (nginx), sets `X-Forwarded-*` and writes no log.
 * `--nginx-only` leaves out the other peers.
 */
import { retry } from "@std/async";
import { installNodePeers } from "./_http_node_peers.ts";
import { startNodeSubject, startSubject, type Subject } from "./_load.ts";
import { compare, h2load, OURS } from "./_rounds.ts";
import { isWanted } from "../_only.ts";

const isNginxOnly = Deno.args.includes("--nginx-only");
await using cleanup = new AsyncDisposableStack();
const remove = (path: string) => Deno.remove(path, { recursive: true });
const keep = (subject: Subject) => cleanup.adopt(subject, ({ stop }) => stop());
const folder = cleanup.adopt(await Deno.makeTempDir(), remove);

function freePort(): number {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  return listener.addr.port;
}

async function startConfigured(
  program: string,
  flag: string,
  config: (address: string) => string,
): Promise<Subject> {
  const port = freePort();
  const file = `${folder}/${port}.conf`;
  await Deno.writeTextFile(file, config(`127.0.0.1:${port}`));
  const child = new Deno.Command(program, { args: [flag, file], stdout: "null" }).spawn();
  const subject = keep({
    port,
    pid: child.pid,
    ended: child.status,
    stop: () => child[Symbol.asyncDispose](),
  });
  (await retry(() => Deno.connect({ port }), { minTimeout: 100, maxAttempts: 10 })).close();
  return subject;
}

function startNginx(server: string, upstream = ""): Promise<Subject> {
  return startConfigured("nginx", "-c", (address) => `
    daemon off; master_process off; pid ${folder}/${address}.pid; error_log stderr; events {}
    http { access_log off; keepalive_requests 100000000; ${upstream} server { listen ${address}; ${server} } }`);
}

await Deno.writeFile(`${folder}/large`, new Uint8Array(102_400));
const { port } = await startNginx(
  `root ${folder}; location = /small { return 200 "Hello, World!"; }`,
);
const origin = `127.0.0.1:${port}`;
const NGINX = `location / {
  proxy_pass http://origin; proxy_http_version 1.1; proxy_buffer_size 64k; proxy_buffers 4 64k;
  proxy_set_header Connection ""; proxy_set_header X-Forwarded-For $remote_addr;
  proxy_set_header X-Forwarded-Host $http_host; proxy_set_header X-Forwarded-Proto $scheme; }`;
const NGINX_UPSTREAM =
  `upstream origin { server ${origin}; keepalive 128; keepalive_requests 100000000; }`;
const haproxy = (address: string) =>
  `global
  nbthread 1
  maxconn 1000
listen proxy
  bind ${address}
  mode http
  timeout connect 10s
  timeout client 60s
  timeout server 60s
  option forwardfor
  http-reuse always
  server origin ${origin}
`;

const proxies = new Map([
  [OURS, keep(await startSubject("_proxy_server.ts", origin))],
  ["nginx", await startNginx(NGINX, NGINX_UPSTREAM)],
  ...isNginxOnly ? [] : [["haproxy", await startConfigured("haproxy", "-f", haproxy)] as const],
]);
const packages = isNginxOnly ? undefined : await installNodePeers(["http-proxy-3@2.0.1"]);
if (packages !== undefined) {
  cleanup.adopt(packages, remove);
  proxies.set(
    "http-proxy-3",
    keep(await startNodeSubject("_proxy_node_server.mjs", packages, origin)),
  );
}
for (
  const [size, path, requests] of [["13 B", "small", 15_000], ["100 KiB", "large", 3_000]] as const
) {
  if (!isWanted(`reverse proxy, ${size}`)) continue;
  const load = (port: number) =>
    h2load(`http://127.0.0.1:${port}/${path}`, requests, "--h1", "-c64");
  await compare(`reverse proxy, ${size}`, "requests", proxies, load);
}

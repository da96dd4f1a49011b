/**
 * Small and large objects beside SeaweedFS, with signed requests and data folders. It needs `weed`
 * and `wrk` in `PATH`. Ours syncs each upload before it answers, and SeaweedFS by default does not.
 * Ours is the package on Node.js, so run `deno task pack --build` first.
 */
import { once } from "node:events";
import { request } from "node:http";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { sleep } from "../../_internal/time.ts";
import { signedHeaders } from "../../servers/s3/internal.ts";
import { isWanted } from "../_only.ts";
import { printRow, spawnSubject, type Subject } from "./_load.ts";
import { compare, OURS } from "./_rounds.ts";

const PEER = "SeaweedFS";
const HOSTNAME = "127.0.0.1";
const CREDENTIALS = { accessKey: "bench", secretKey: "a-long-secret" };
const SMALL_BYTES = 4_096;
const SMALL_OBJECTS = 1_000;
const LARGE_MIB = 64;
const START_TIMEOUT_MS = 120_000;

const MODULE = new URL("../../dist/servers/s3/mod.js", import.meta.url);
const OUR_SERVER = `const { S3Server } = await import(${JSON.stringify(MODULE.href)});
  const [dataDir, accessKey, password] = process.argv.slice(1);
  console.log(String((await S3Server.start({ port: 0, dataDir, accessKey, password })).port));`;

function startOurs(...args: string[]): Promise<Subject> {
  return spawnSubject("node", ["--input-type=module", "-e", OUR_SERVER, ...args]);
}

/** Sends a request, and returns its status and the size of its response's body. */
async function send(port: number, method: string, path: string, body?: Uint8Array) {
  const url = new URL(`http://${HOSTNAME}:${port}${path}`);
  const sent = request(url, {
    method,
    headers: signedHeaders(CREDENTIALS, method, url),
    agent: false,
  });
  const [response] = await once(sent.end(body), "response");

  let sizeBytes = 0;
  for await (const chunk of response) sizeBytes += chunk.length;
  return { status: response.statusCode as number, sizeBytes };
}

async function succeed(...args: Parameters<typeof send>): Promise<number> {
  const { status, sizeBytes } = await send(...args);
  if (status !== 200) throw new Error(`${args[1]} ${args[2]} got ${status}`);
  return sizeBytes;
}

function freePorts(count: number): number[] {
  const listeners = Array.from(
    { length: count },
    () => Deno.listen({ hostname: HOSTNAME, port: 0 }),
  );
  for (const listener of listeners) listener.close();
  return listeners.map(({ addr }) => addr.port);
}

function startSeaweed(folder: string): Subject {
  const identities = [{ name: "bench", credentials: [CREDENTIALS], actions: ["Admin"] }];
  Deno.writeTextFileSync(`${folder}/s3.json`, JSON.stringify({ identities }));
  const portNames = ["s3", "master", "volume", "filer"].flatMap((
    part,
  ) => [`${part}.port`, `${part}.port.grpc`]);
  const ports = freePorts(portNames.length);

  const child = new Deno.Command("weed", {
    args: [
      ...["server", "-s3", `-s3.config=${folder}/s3.json`, `-dir=${folder}`, "-s3.port.iceberg=0"],
      ...[
        `-ip=${HOSTNAME}`,
        `-ip.bind=${HOSTNAME}`,
        "-master.telemetry=false",
        "-master.peers=none",
      ],
      ...portNames.map((name, index) => `-${name}=${ports[index]}`),
    ],
    cwd: folder,
    stdout: "null",
    stderr: "null",
  }).spawn();
  const stop = async () => {
    child.kill("SIGKILL");
    await child.status;
  };
  return { port: ports[0]!, pid: child.pid, ended: child.status, stop };
}

/** Waits until a new server has made a bucket, and returns the milliseconds since `startMs`. */
async function firstAnswerMs({ port }: Subject, startMs: number): Promise<number> {
  while ((await send(port, "PUT", "/bench").catch(() => undefined))?.status !== 200) {
    if (performance.now() - startMs > START_TIMEOUT_MS) throw new Error("A server does not start");
    await sleep(10);
  }
  return performance.now() - startMs;
}

/** Makes a script for wrk that sends a signed request for each small object in turn. */
function scriptOf(port: number, method: string): string {
  const calls = Array.from({ length: SMALL_OBJECTS }, (_, index) => {
    const url = new URL(`http://${HOSTNAME}:${port}/bench/small/${index}`);
    const fields = Object.entries(signedHeaders(CREDENTIALS, method, url))
      .map(([name, value]) => `["${name}"] = "${value}"`);
    return `wrk.format("${method}", "${url.pathname}", { ${fields.join(", ")} }, body)`;
  });
  const random = [...crypto.getRandomValues(new Uint8Array(SMALL_BYTES))].map((byte) =>
    `\\${byte}`
  );
  return `local body, requests, at = ${method === "PUT" ? `"${random.join("")}"` : "nil"}, {}, 0
    init = function() requests = { ${calls.join(",\n")} } end
    request = function() at = at % #requests + 1 return requests[at] end`;
}

async function loadSmall(port: number, script: string): Promise<number> {
  const args = [
    "-t1",
    "-c16",
    "-d1s",
    "--timeout=10s",
    "-s",
    script,
    `http://${HOSTNAME}:${port}/`,
  ];
  const output = new TextDecoder().decode(
    (await new Deno.Command("wrk", { args }).output()).stdout,
  );
  if (/Non-2xx|Socket errors/.test(output)) throw new Error(`wrk met errors:\n${output}`);
  return Number(/(\d+) requests in/.exec(output)?.[1]);
}

function randomBytes(sizeBytes: number): Uint8Array {
  const bytes = new Uint8Array(sizeBytes);
  for (let start = 0; start < sizeBytes; start += 65_536) {
    crypto.getRandomValues(bytes.subarray(start, start + 65_536));
  }
  return bytes;
}

async function measure(folder: string, subjects: ReadonlyMap<string, Subject>): Promise<void> {
  const [small, large] = [randomBytes(SMALL_BYTES), randomBytes(LARGE_MIB * 2 ** 20)];
  for (const { port } of subjects.values()) {
    for (let index = 0; index < SMALL_OBJECTS; index++) {
      await succeed(port, "PUT", `/bench/small/${index}`, small);
    }
    await succeed(port, "PUT", "/bench/large", large);
  }

  for (const method of ["PUT", "GET"]) {
    const smallGroup = `S3 ${method}, 4 KiB, 16 connections`;
    for (const { port } of subjects.values()) {
      Deno.writeTextFileSync(`${folder}/${port}.lua`, scriptOf(port, method));
    }
    if (isWanted(smallGroup)) {
      await compare(
        smallGroup,
        "objects",
        subjects,
        (port) => loadSmall(port, `${folder}/${port}.lua`),
      );
    }

    const largeGroup = `S3 ${method}, ${LARGE_MIB} MiB`;
    if (!isWanted(largeGroup)) continue;
    await compare(largeGroup, "MiB", subjects, async (port) => {
      if (method === "GET") return await succeed(port, method, "/bench/large") / 2 ** 20;
      await succeed(port, method, "/bench/large", large);
      return LARGE_MIB;
    });
  }
}

async function run(): Promise<void> {
  using folder = temporaryFolder();
  await using running = new AsyncDisposableStack();
  const { accessKey, secretKey } = CREDENTIALS;

  const ourStartMs = performance.now();
  const ours = await startOurs(`${folder.path}/ours`, accessKey, secretKey);
  running.defer(ours.stop);
  const ourMs = await firstAnswerMs(ours, ourStartMs);

  const peerStartMs = performance.now();
  const peer = startSeaweed(folder.path);
  running.defer(peer.stop);
  const peerMs = await firstAnswerMs(peer, peerStartMs);

  printRow("S3, from start to first bucket", 1_000 / ourMs, PEER, 1_000 / peerMs, "starts/s");
  await measure(folder.path, new Map([[OURS, ours], [PEER, peer]]));
}

if (findProgram("weed") && findProgram("wrk")) await run();
else console.error("The S3 load test is skipped: it needs weed and wrk");

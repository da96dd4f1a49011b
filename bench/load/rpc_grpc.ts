/**
 * The gRPC server under h2load, with 8 connections of 32 streams, against grpc-js on Node.js, each in a process of its own.
 * The subjects take turns; the best round counts. Needs `h2load`, `node` and `npm`.
 */
import { printRow, startNodeSubject, startSubject, type Subject } from "./_load.ts";

const ROUNDS = 3;
const PROTO = `syntax = "proto3";
message Note { string text = 1; int32 count = 2; }
service Notes { rpc Get(Note) returns (Note); rpc List(Note) returns (stream Note); }`;
/** `{ text: "item", count: 100 }` with gRPC's prefix; every response has the same size. */
const REQUEST = new Uint8Array([0, 0, 0, 0, 8, 10, 4, 105, 116, 101, 109, 16, 100]);
const LOADS = [
  { name: "unary", method: "Get", calls: 30_000, messages: 1 },
  { name: "streams of 100 messages", method: "List", calls: 1_500, messages: 100 },
];

async function run(program: string, args: string[], cwd: string): Promise<string> {
  const { success, stdout } = await new Deno.Command(program, { args, cwd, stderr: "inherit" })
    .output();
  if (!success) throw new Error(`${program} failed`);
  return new TextDecoder().decode(stdout);
}

async function callsPerSecond(
  { port }: Subject,
  { method, calls, messages }: typeof LOADS[0],
  folder: string,
): Promise<number> {
  const headers = ["-Hcontent-type: application/grpc", "-Hte: trailers"];
  const url = `http://127.0.0.1:${port}/Notes/${method}`;
  const output = await run("h2load", [
    "-c8",
    "-m32",
    `-n${calls}`,
    "-drequest.bin",
    ...headers,
    url,
  ], folder);
  // A failed call has HTTP status 200 too, but lacks its messages.
  const isClean = output.includes(` ${calls} succeeded`) &&
    output.includes(`(${calls * messages * REQUEST.length}) data`);
  if (!isClean) throw new Error(`h2load met errors:\n${output}`);
  return Number(/([\d.]+) req\/s/.exec(output)?.[1]);
}

const folder = await Deno.makeTempDir();
const subjects: Subject[] = [];
try {
  await Deno.writeTextFile(`${folder}/notes.proto`, PROTO);
  await Deno.writeFile(`${folder}/request.bin`, REQUEST);
  await run("npm", [
    "install",
    "--prefix=.",
    "--ignore-scripts",
    "--no-audit",
    "@grpc/grpc-js@1.14.3",
  ], folder);
  subjects.push(await startSubject("_grpc_server.ts", folder));
  subjects.push(await startNodeSubject("_grpc_js_server.mjs", folder));
  for (const load of LOADS) {
    const best = [0, 0];
    for (let round = 0; round < ROUNDS; round++) {
      for (const [index, subject] of subjects.entries()) {
        best[index] = Math.max(best[index]!, await callsPerSecond(subject, load, folder));
      }
    }
    printRow(`gRPC server: ${load.name}`, best[0]!, "grpc-js on Node.js", best[1]!, "calls/s");
  }
} finally {
  for (const subject of subjects) await subject.stop();
  await Deno.remove(folder, { recursive: true });
}

/**
 * gRPC calls between a client and a server in this process, over a socket, with the same messages:
 * ours and grpc-js, which is what Deno and Node.js programs use.
 */
import { Buffer } from "node:buffer";
import {
  grpcClient,
  GrpcServer,
  type MethodDefinition,
  type ServerCall,
} from "../../rpc/grpc/mod.ts";
import { parseProto } from "../../rpc/protobuf/mod.ts";
import { bench, takeTurns } from "./_turns.ts";

// By a name that the compiler doesn't follow: the package's types change global ones.
const PACKAGE: string = "npm:@grpc/grpc-js@1.14.3";
// deno-lint-ignore no-explicit-any -- as said above
const grpc: any = await import(PACKAGE);

const { Note } = await parseProto(`
  syntax = "proto3";
  message Note { string text = 1; int32 count = 2; }`);

interface Note {
  text: string;
  count?: number;
}

function method<Streams extends boolean>(name: string, responseStream: Streams) {
  const definition: MethodDefinition<Note, Note> & { responseStream: Streams } = {
    path: `/bench.Notes/${name}`,
    requestStream: false,
    responseStream,
    requestSerialize: (note) => Note.encode(note),
    requestDeserialize: (bytes) => Note.decode(bytes),
    responseSerialize: (note) => Note.encode(note),
    responseDeserialize: (bytes) => Note.decode(bytes),
  };
  return definition;
}

const Notes = { Get: method("Get", false), List: method("List", true) };
const REQUEST: Note = { text: "hello", count: 100 };
const CALLS = 64;

/** What is measured, for each implementation. */
interface Peer {
  get(): Promise<unknown>;
  list(): Promise<number>;
}

async function startOurs(): Promise<Peer> {
  const server = await new GrpcServer().add(Notes, {
    get: (call: ServerCall<Note, Note>) => call.request,
    async *list(call: ServerCall<Note, Note>) {
      for (let count = 0; count < call.request.count!; count++) yield { text: "item", count };
    },
  }).start({ port: 0 });
  const client = grpcClient(Notes, `127.0.0.1:${server.port}`);
  return {
    get: () => client.get(REQUEST),
    async list() {
      let received = 0;
      for await (const _ of client.list(REQUEST)) received++;
      return received;
    },
  };
}

async function startGrpcJs(): Promise<Peer> {
  // It wants Buffers.
  const definition = Object.fromEntries(
    Object.entries(Notes).map(([name, given]) => {
      const serialize = (note: Note) => Buffer.from(given.requestSerialize(note));
      return [name, { ...given, requestSerialize: serialize, responseSerialize: serialize }];
    }),
  );
  const server = new grpc.Server();
  server.addService(definition, {
    Get(call: { request: Note }, callback: (error: null, note: Note) => void) {
      callback(null, call.request);
    },
    List(call: { request: Note; write(note: Note): void; end(): void }) {
      for (let count = 0; count < call.request.count!; count++) call.write({ text: "item", count });
      call.end();
    },
  });
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync(
      "127.0.0.1:0",
      grpc.ServerCredentials.createInsecure(),
      (error: Error | null, bound: number) => error === null ? resolve(bound) : reject(error),
    );
  });
  const Client = grpc.makeGenericClientConstructor(definition, "Notes");
  // deno-lint-ignore no-explicit-any -- the methods are made at run time
  const client: any = new Client(`127.0.0.1:${port}`, grpc.credentials.createInsecure());
  return {
    get: () =>
      new Promise((resolve, reject) => {
        client.Get(REQUEST, (error: Error | null, note: Note) => {
          if (error === null) resolve(note);
          else reject(error);
        });
      }),
    list: () =>
      new Promise((resolve, reject) => {
        let received = 0;
        const call = client.List(REQUEST);
        call.on("data", () => received++);
        call.on("end", () => resolve(received));
        call.on("error", reject);
      }),
  };
}

const peers = { "groundwork": await startOurs(), "grpc-js": await startGrpcJs() };

for (const [name, peer] of Object.entries(peers)) {
  const baseline = name === "groundwork";
  if (await peer.list() !== REQUEST.count) throw new Error(`${name} loses messages`);
  bench({
    name,
    group: "gRPC: unary, one at a time",
    baseline,
    fn: async () => void await peer.get(),
  });
  bench({
    name,
    group: `gRPC: unary, ${CALLS} at a time`,
    baseline,
    fn: async () => void await Promise.all(Array.from({ length: CALLS }, () => peer.get())),
  });
  bench({
    name,
    group: `gRPC: a stream of ${REQUEST.count} messages`,
    baseline,
    fn: async () => void await peer.list(),
  });
}

await takeTurns({ rounds: 30, sliceMs: 150 });

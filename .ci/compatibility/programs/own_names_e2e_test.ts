// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports the source of earlier releases.
// A program's object may have any names beside those of its interface.
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { env } from "../../../git/methods/_test_repositories.ts";
import { acrossReleases, corrected, releaseOf } from "./releases.ts";

corrected(
  "An RPC codec with its own `read()` or `write()` was taken for a built-in one, and its calls failed",
  { "0.5.0": ["failed", "failed"], now: ["HI", "HI"] },
  async (release) => {
    const { RpcClient, RpcServer } = await release.load("rpc");
    const results = [];
    for (const name of ["read", "write"]) {
      const codecs = [{
        name: "text",
        encode: (value) => new TextEncoder().encode(JSON.stringify(value)),
        decode: (bytes) => JSON.parse(new TextDecoder().decode(bytes)),
        [name]: () => "something else",
      }];
      const services = { Text: { upper: (text) => text.toUpperCase() } };
      await using server = new RpcServer({ services, codecs, log() {} });
      await using client = await RpcClient.connect(server, { codecs });
      results.push(await client.call("Text.upper", ["hi"]).catch(() => "failed"));
    }
    return results;
  },
);

corrected(
  "`fromWebSocket()` could not write to a `WebSocket` subclass with its own `receive()`",
  { "0.5.0": "BrokenPipe", now: 1 },
  async (release) => {
    const { fromWebSocket } = await release.load("rpc");
    const socket = Object.assign(new EventTarget(), {
      binaryType: "blob",
      readyState: WebSocket.OPEN,
      bufferedAmount: 0,
      send() {},
      close() {},
      receive() {},
    });
    return await fromWebSocket(socket).write(Uint8Array.of(1)).catch((error) => error.name);
  },
);

corrected(
  "`RedisRateLimitStore` failed with an adapter that had its own `session`, or a field `call`",
  { "0.5.0": ["TypeError", "TypeError"], now: [true, true] },
  async (release) => {
    const { FixedWindow, RedisRateLimitStore, SharedRateLimiter } = await release.load("web");
    // An empty server without scripts.
    const replies = { GET: null, TIME: ["1000", "0"], EXEC: ["OK"] };
    const command = (name) =>
      name === "EVAL" ? Promise.reject(new Error("NOPERM")) : Promise.resolve(replies[name]);

    const results = [];
    for (const name of ["session", "call"]) {
      const store = new RedisRateLimitStore({ command, [name]: "the program's own" });
      const limiter = new SharedRateLimiter(new FixedWindow(1, 60_000), store);
      results.push(await limiter.allow(name).catch((error) => error.name));
    }
    return results;
  },
);

const PATIENT = { timeoutMs: 120_000 };

function refuse() {
  throw new Error("The program's own member was called");
}

/** Returns a subclass whose instances have fields of these names, which throw if they are called. */
const withOwn = (Base, ...names) =>
  class extends Base {
    constructor(...args) {
      super(...args);
      for (const name of names) this[name] = refuse;
    }
  };

acrossReleases(
  "subclasses of `TokenStream` and `SourceText` may have the names of newer members",
  { "0.5.0": ["42", 1, 2], now: ["42", 1, 2] },
  async (release) => {
    const { Lexer, SourceText, TokenStream } = await release.load("parser");
    const lexer = new Lexer([{ name: "number", pattern: /\d+/ }, { name: ";", literal: ";" }]);
    const stream = new (withOwn(TokenStream, "backtracking"))(lexer, "42");
    const start = stream.index;
    if (!(stream.expect("number") && stream.expect(";"))) stream.rewind(start);
    const text = stream.text();
    stream.expect(";");

    const Text = withOwn(SourceText, "offset", "editorPosition", "editorRange", "editorOffset");
    return [text, stream.diagnostics.length, new Text("a\nb").position(2).line];
  },
);

acrossReleases(
  "subclasses of `FileObjectStore` and `Pathspec` may have the names of newer members",
  { "0.5.0": [true, 2, 3], now: [true, 2, 3] },
  async (release) => {
    using folder = temporaryFolder();
    const { FileObjectStore, Git, Pathspec, revList, SHA1 } = await release.load("git");
    const git = await Git.init(folder.path, { env, bare: true, initialBranch: "main" });
    for (const [index, path] of ["a", "b", "a"].entries()) {
      await git.commitFiles("Edit", { [path]: `${index}` });
    }
    const head = (await Deno.readTextFile(`${folder.path}/refs/heads/main`)).trim();
    // Only this version writes filters, which let a walk skip commits.
    const current = await (await releaseOf("now").load("git")).Git.open(folder.path, { env });
    await current.run(["commit-graph", "write", "--reachable", "--changed-paths"]);

    const Store = withOwn(FileObjectStore, "packIndexes", "holdPacks");
    using store = new Store(`${folder.path}/objects`, SHA1);
    const count = async (pathspec) =>
      (await Array.fromAsync(revList(store, { include: [head], pathspec }))).length;
    class Wider extends Pathspec {
      matches = () => true;
    }
    return [
      [...store.ids()].includes(head),
      await count(new (withOwn(Pathspec, "roots"))(["a"])),
      await count(new Wider(["a"])),
    ];
  },
);

const COUNTER = {
  apply: (entries) => entries.map(() => 0),
  snapshot: () => new Uint8Array(1),
  restore() {},
};
const learner = (address) => [{ type: "ConfChangeAddLearnerNode", nodeId: 2n, address }];

acrossReleases(
  "a Raft transport may have its own `checkAddress()`, or its own kind of address",
  { "0.5.0": ["added", "added"], now: ["added", "added"] },
  async (release) => {
    const { MemoryNetwork, RaftNode, RpcTransport } = await release.load("raft");
    class ByName extends RpcTransport {
      checkAddress = refuse;
      // It has not found that name yet.
      setAddress() {}
    }
    const transports = [
      Object.assign(new MemoryNetwork().transport(1n), { checkAddress: refuse }),
      new ByName({ id: 1n, clusterId: 1n }),
    ];

    const results = [];
    for (const transport of transports) {
      const members = new Map([[1n, ""]]);
      await using node = await RaftNode.start({
        id: 1n,
        members,
        stateMachine: COUNTER,
        transport,
      });
      const added = node.changeMembership(learner("the second"), PATIENT);
      results.push(await added.then(() => "added", (error) => error.message));
    }
    return results;
  },
);

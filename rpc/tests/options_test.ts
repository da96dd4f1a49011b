import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { consoleLog, type LogEntry } from "../../_internal/log.ts";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Items } from "../grpc/_test_service.ts";
import {
  BalancedChannel,
  GrpcChannel,
  grpcClient,
  GrpcError,
  GrpcServer,
  reflectServer,
  status,
} from "../grpc/mod.ts";
import * as rpc from "../mod.ts";
import { loadProto, parseProto } from "../protobuf/mod.ts";
import { encodeCbor } from "../cbor.ts";
import { decodeMessagePack, encodeMessagePack } from "../message_pack.ts";

const services = { Echo: { same: (value: unknown) => value } };
const NOWHERE = "127.0.0.1:1";

Deno.test("Options with a wrong name or type are refused, nested ones too", async () => {
  const { M } = await parseProto("message M { optional int32 n = 1; }");
  const balanced = (options: never) => rpc.BalancedClient.connect([], options);
  const client = (options: never) => grpcClient(Items, NOWHERE, options);
  const cases: [run: (options: never) => unknown, options: object, message: string][] = [
    [(options) => new rpc.RpcServer(options), { interceptors: [undefined] }, "interceptors"],
    [(options) => rpc.RpcServer.start(options), { tls: null }, "tls"],
    [(options) => new rpc.RpcServer().close(options), { timeout: 5 }, '"timeoutMs"?'],
    [(options) => rpc.RpcClient.connect(NOWHERE, options), { timeoutMs: "30" }, "timeoutMs"],
    [(options) => rpc.RpcClient.connect(NOWHERE, options), { caCerts: "pem" }, "caCerts"],
    [balanced, { idempotent: "Echo.same" }, "idempotent"],
    [balanced, { circuitBreaker: { failure: 1 } }, '"failures"?'],
    [balanced, { hedging: { budget: { ratio: "0.1" } } }, "ratio"],
    [balanced, { backoff: { base: 1 } }, '"baseMs"?'],
    [(options) => new rpc.RpcRegistry(options), { password: undefined }, "password"],
    [(options) => new rpc.RpcRegistry(options), { token: "secret" }, 'unknown option "token"'],
    [(options) => rpc.registerEndpoint(NOWHERE, "A", NOWHERE, options), { ttl: 5 }, '"ttlMs"?'],
    [(options) => rpc.registryResolver(NOWHERE, "A", options), { tokn: "x" }, '"token"?'],
    [(options) => rpc.dnsResolver("a.test", options), { type: "srv" }, "type"],
    [(options) => rpc.fileResolver("a", options), { poll: 5 }, '"pollMs"?'],
    [(options) => encodeCbor(1, options), { shared: 1 }, "shared"],
    [(options) => decodeMessagePack(Uint8Array.of(1), options), { bigint: true }, "bigints"],
    [(options) => new GrpcServer(options), { compression: "br" }, "compression"],
    [(options) => new GrpcChannel(NOWHERE, options), { ssl: true }, "ssl"],
    [(options) => new GrpcChannel(NOWHERE, options), { tls: "false" }, "tls"],
    [(options) => new BalancedChannel([], options), { tls: { ca: "pem" } }, '"ca"'],
    [client, { call: { waitForReady: "false" } }, "waitForReady"],
    [client, { serviceConfig: { methodConfig: [{ name: [{}], timeOut: "1s" }] } }, '"timeout"?'],
    [client, { serviceConfig: "{" }, "serviceConfig"],
    [(options) => loadProto("a.proto", options), { includeDirs: ["a"] }, '"importPaths"?'],
    [(options) => loadProto("a.proto", options), { longs: String }, "longs"],
    [(options) => parseProto("", options), { enums: String }, "enums"],
    [(options) => M.decode(new Uint8Array(), options), { unknownFields: "false" }, "unknownFields"],
    [(options) => M.toJsonString({}, options), { default: true }, '"defaults"?'],
  ];
  for (const [run, options, message] of cases) {
    await assertRejects(async () => await run(options as never), TypeError, message);
  }
});

Deno.test("Numbers as text and `true` for a feature are refused", async () => {
  for (const options of [{ retries: "1" }, { connectTimeoutMs: "5000" }, { hedging: true }]) {
    const connect = async () => await rpc.BalancedClient.connect([NOWHERE], options as never);
    await assertRejects(connect, TypeError, `"${Object.keys(options)[0]}" must be`);
  }
});

Deno.test("Encoders and decoders can be the callback of `map()`", () => {
  const encoded = [1, 2].map(encodeMessagePack as (value: number) => Uint8Array);
  assertEquals(encoded.map(decodeMessagePack as (bytes: Uint8Array) => unknown), [1, 2]);
});

Deno.test("The options of a channel are refused beside a channel", async () => {
  await using balanced = new BalancedChannel([]);
  await using channel = new GrpcChannel(NOWHERE);
  const message = '"tls" beside a channel';
  assertThrows(() => grpcClient(Items, balanced, { tls: true }), TypeError, message);
  await assertRejects(() => reflectServer(channel, { tls: true }), TypeError, message);
});

ifAllowed.test("`RpcServer` refuses `requestCert`, and with `authorities` a client without a certificate", async () => {
  const { ca, cert, key } = makeCertificates();
  const foreign = { cert, key, ca, requestCert: true };
  await assertRejects(() => rpc.RpcServer.start({ tls: foreign }), TypeError, '"authorities"?');
  const tls = { cert, key, authorities: [ca] };
  await using server = await rpc.RpcServer.start({ tls, services });
  const connect = () => rpc.RpcClient.connect(server.url, { caCerts: [ca] });
  assertEquals((await assertRejects(connect, rpc.RpcError)).code, "unavailable");
});

ifAllowed.test("A service config holds as JSON text, with an empty method, and beside `timeoutMs: undefined`", async () => {
  await using server = await new GrpcServer().add(Items, { get: () => new Promise(() => {}) })
    .start({ port: 0 });
  const name = [{ service: "test.Items", method: "" }];
  const serviceConfig = JSON.stringify({ methodConfig: [{ name, timeout: "0.02s" }] });
  await using client = grpcClient(Items, server.url, { serviceConfig });
  const error = await assertRejects(
    () => client.get({ text: "" }, { timeoutMs: undefined as never }),
    GrpcError,
  );
  assertEquals(error.code, status.DEADLINE_EXCEEDED);
});

ifAllowed.test("`loadProto()` looks in `importPaths`, and names a file that is not UTF-8", async () => {
  using folder = temporaryFolder();
  const codes = (text: string) => Array.from(text, (character) => character.charCodeAt(0));
  const wide = Uint16Array.from(codes("\ufeffmessage Wide {}"));
  Deno.mkdirSync(`${folder.path}/users`);
  Deno.writeTextFileSync(`${folder.path}/users/user.proto`, "\ufeff// café\nmessage User {}");
  Deno.writeFileSync(`${folder.path}/wide.proto`, new Uint8Array(wide.buffer));
  Deno.writeFileSync(`${folder.path}/old.proto`, Uint8Array.from(codes("// café\nmessage Old {}")));

  const options = { importPaths: [folder.path] };
  assertEquals((await loadProto("users/user.proto", options)).User.file.name, "users/user.proto");
  for (const name of ["wide.proto", "old.proto"]) {
    await assertRejects(
      () => loadProto(name, options),
      Error,
      `${name}: it is not UTF-8 in line 1. Save it`,
    );
  }
});

Deno.test("`consoleLog()` takes the entries of a server, and a `Log` those of `logCalls()`", async () => {
  const entries: LogEntry[] = [];
  const interceptors = [rpc.logCalls((entry) => entries.push(entry))];
  await using server = new rpc.RpcServer({ services, interceptors, log: consoleLog() });
  await using client = await rpc.RpcClient.connect(server);
  await client.call("Echo.same", [1]);
  const [{ level, message, service, method, time }] = entries as [LogEntry];
  assertEquals([level, message, service, method], ["info", "call", "Echo", "same"]);
  assertEquals(time instanceof Date, true);
});

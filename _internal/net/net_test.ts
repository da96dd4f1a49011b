import { assert, assertEquals, assertInstanceOf, assertRejects, assertThrows } from "@std/assert";
import { once } from "node:events";
import { ifAllowed } from "../testing/permissions.ts";
import { makeCertificates, TestAuthority } from "../testing/certificates.ts";
import { urlOf } from "./address.ts";
import { closeStream, type Connection, NodeStream, writeAll } from "./byte_stream.ts";
import { dial, type DialOptions, dialSocket, startTls } from "./dial.ts";
import { startOnFreePort } from "./free_port.ts";
import { listen, type Listener, listenSockets, listenSync } from "./listen.ts";
import { ListenError } from "./listen_error.ts";
import { checkServerTls, loadCertificates, type ServerTls } from "./server_tls.ts";
import { TlsAcceptor } from "./tls_acceptor.ts";

const authority = new TestAuthority();
const identity = authority.issue("localhost", ["localhost", "127.0.0.1"]);
const caCerts = [authority.cert];

/** Tells a client its protocol and name, and waits for it to leave. */
async function greet(connection: Connection): Promise<void> {
  const text = `hello ${connection.protocol ?? ""} ${connection.clientCertificate?.subject ?? ""}`;
  await writeAll(connection, new TextEncoder().encode(text.trim())).catch(() => {});
  await connection.closeWrite().catch(() => {});
  closeStream(connection);
}

async function readText(connection: Connection): Promise<string> {
  const buffer = new Uint8Array(100);
  let size = 0;
  try {
    for (let count; (count = await connection.read(buffer.subarray(size)));) size += count;
  } catch {
    // A refused client sees an alert or a reset.
  }
  closeStream(connection);
  return new TextDecoder().decode(buffer.subarray(0, size));
}

function ask({ hostname, port }: Listener, options?: DialOptions): Promise<string> {
  return dial(port === 0 ? { path: hostname } : { hostname, port }, options).then(readText);
}

function closing<Bound extends Listener>(listener: Bound): Bound & AsyncDisposable {
  return Object.assign(listener, { [Symbol.asyncDispose]: () => listener.close() });
}

const KINDS = {
  listen,
  listenSync: async (...args) => await listenSync(...args),
  listenSockets: (options, take) => listenSockets(options, (one) => take(new NodeStream(one))),
} satisfies Record<string, typeof listen>;

for (const [name, start] of Object.entries<typeof listen>(KINDS)) {
  ifAllowed.test(`${name}() serves a port, reports it as taken, and frees it`, async () => {
    const listener = await start({}, greet);
    const { port } = listener;
    assertEquals(await ask(listener), "hello");
    assertEquals((await assertRejects(() => start({ port }, greet), ListenError)).code, "in_use");
    await Promise.all([listener.close(), listener.close()]);
    await (await start({ port }, greet)).close();
  });

  ifAllowed.test(`${name}() replaces a stale socket, but not a live one or a file`, async () => {
    const folder = Deno.makeTempDirSync();
    const path = `${folder}/stale`;
    const first = await start({ path: `${folder}/live`, mode: 0o600 }, greet);
    assertEquals(Deno.statSync(`${folder}/live`).mode! & 0o777, 0o600);
    Deno.linkSync(`${folder}/live`, path);
    assertEquals((await assertRejects(() => start({ path }, greet), ListenError)).code, "in_use");
    await first.close();
    const second = await start({ path }, greet);
    assertEquals(await ask(second), "hello");
    await second.close();
    assertEquals([...Deno.readDirSync(folder)], []);
    Deno.writeTextFileSync(path, "notes");
    await assertRejects(() => start({ path }, greet), ListenError);
    assertEquals(Deno.readTextFileSync(path), "notes");
    Deno.removeSync(folder, { recursive: true });
  });

  ifAllowed.test(`${name}() agrees on a protocol while another client is silent`, async () => {
    const both = `\ufeff${identity.cert}${identity.key}\n`;
    const options = { tls: { cert: both, key: both }, alpnProtocols: ["h2"] };
    const listener = await start(options, greet);
    const silent = await dial({ hostname: listener.hostname, port: listener.port });
    assertEquals(await ask(listener, { tls: { caCerts, alpnProtocols: ["h2"] } }), "hello h2");
    await assertRejects(() => ask(listener, { tls: {} }));
    assertEquals(await ask(listener, { tls: { verify: "none" } }), "hello");
    await listener.close();
    silent.close();
  });

  ifAllowed.test(`${name}() takes up renewed certificate files`, async () => {
    const file = Deno.makeTempFileSync();
    Deno.writeTextFileSync(file, identity.cert + identity.key);
    await using listener = closing(await start({ tls: { certFile: file, keyFile: file } }, greet));
    const next = makeCertificates();
    Deno.writeTextFileSync(file, `renewed\n${next.cert}${next.key}`);
    await listener.reloadCertificate();
    assertEquals(await ask(listener, { tls: { caCerts: [next.ca] } }), "hello");
    Deno.removeSync(file);
  });
}

ifAllowed.test("listen() drops handshakes that take too long, are too many, or outlast it", async () => {
  const tls = { certificates: [identity] };
  await using hasty = closing(await listen({ tls, handshakeTimeoutMs: 1 }, greet));
  assertEquals(await ask(hasty), "");
  const small = await listen({ tls, handshakeTimeoutMs: Infinity, maxHandshakes: 1 }, greet);
  const both = [ask(small), ask(small)];
  assertEquals(await Promise.race(both), "");
  await small.close();
  assertEquals(await Promise.all(both), ["", ""]);
});

ifAllowed.test("listen() checks client certificates against all revocation lists", async () => {
  const [ada, bob] = [authority.issue("ada"), authority.issue("bob")];
  const revocationLists = [authority.revocationList() + authority.revocationList("bob")];
  const tls = { ...identity, revocationLists };
  await using strict = closing(await listen({ tls: { ...tls, authorities: caCerts } }, greet));
  const as = (listener: Listener, client: object) =>
    ask(listener, { tls: { caCerts, ...client } }).catch(() => "");
  assertEquals(await as(strict, ada), "hello  CN=ada");
  assertEquals(await as(strict, { ...ada, serverName: "localhost" }), "hello  CN=ada");
  assertEquals(await as(strict, bob), "");
  assertEquals(await as(strict, {}), "");
  assertEquals(await as(strict, new TestAuthority().issue("eve")), "");
  await using lenient = closing(await listen({ tls: { ...tls, ca: authority.cert } }, greet));
  assertEquals(await as(lenient, {}), "hello");
  assertEquals(await as(lenient, ada), "hello  CN=ada");
});

ifAllowed.test("an open socket is upgraded to TLS on both sides", async () => {
  const acceptor = new TlsAcceptor(identity);
  await using listener = closing(
    await listenSockets({}, (socket) => {
      socket.write("S");
      acceptor.accept(socket).then((secured) => greet(new NodeStream(secured)), () => {});
    }),
  );
  const upgrade = async (serverName: string, verify: "full" | "chain") => {
    const socket = await dialSocket({ hostname: listener.hostname, port: listener.port });
    await once(socket, "data");
    const secured = await startTls(socket, { serverName, authorities: caCerts, verify });
    return await readText(new NodeStream(secured));
  };
  await assertRejects(() => upgrade("other.test", "full"));
  assertEquals(await upgrade("other.test", "chain"), "hello");
  assertEquals(await upgrade("localhost", "full"), "hello");
});

ifAllowed.test("dial() closes the socket of an attempt that is aborted or times out", async () => {
  let accepted = Promise.withResolvers<Connection>();
  await using listener = closing(await listen({}, (connection) => accepted.resolve(connection)));
  for (const tls of [undefined, { verify: "none" } as const]) {
    accepted = Promise.withResolvers();
    const stop = new AbortController();
    const attempt = ask(listener, { tls, signal: stop.signal });
    if (tls !== undefined) await accepted.promise;
    stop.abort(new Error("enough"));
    await assertRejects(() => attempt, Error, "enough");
    const connection = await accepted.promise;
    while (await connection.read(new Uint8Array(4096)).catch(() => null) !== null);
    connection.close();
  }
  accepted = Promise.withResolvers();
  await assertRejects(() => ask(listener, { tls: {}, timeoutMs: 20 }), Deno.errors.TimedOut);
  (await accepted.promise).close();
});

Deno.test("checkServerTls() and loadCertificates() say what is wrong", () => {
  const check = (tls: object) => () => loadCertificates(checkServerTls("tls", tls as ServerTls));
  assertThrows(check({ cert: identity.cert }), TypeError, '"key" is required');
  assertThrows(check({ ...identity, authority: [] }), TypeError, '"authorities"');
  assertThrows(check({ ...identity, authorities: [] }), TypeError, "empty");
  assertThrows(check({ ...identity, cert: "cert.pem" }), TypeError, "not a certificate");
  const certificates = [{ ...identity, key: makeCertificates().key }];
  assertThrows(check({ certificates }), TypeError, "not the key of");
  const bytes = { ...identity, key: new TextEncoder().encode(identity.key) };
  assertEquals(check(bytes)()[0]!.key, identity.key);
});

Deno.test("startOnFreePort() moves on only from a port that is taken", async () => {
  const cause = new ListenError("a", 1, new Deno.errors.AddrInUse());
  const start = (port: number) => port < 12 ? Promise.reject(new Error("", { cause })) : port;
  const taken: number[] = [];
  assertEquals(await startOnFreePort(10, start, { onTaken: (port) => taken.push(port) }), 12);
  assertEquals(taken, [10, 11]);
  const error = await assertRejects(() => startOnFreePort(11, start, { tries: 1 }), Error);
  assertInstanceOf(error.cause, ListenError);
  const fail = (port: number) => assert(false, `port ${port}`);
  await assertRejects(() => startOnFreePort(10, fail), Error, "port 10");
});

Deno.test("urlOf() names an address that can be dialled", () => {
  assertEquals(urlOf("http", { hostname: "0.0.0.0", port: 1 }), "http://localhost:1");
  assertEquals(urlOf("redis", { hostname: "::1", port: 2 }), "redis://[::1]:2");
});

/**
 * The cases that every server of the package passes. A server joins with one call of
 * {@linkcode serverContract}, in a `contract_test.ts` beside it. Deno's sanitizers make each case fail
 * if it leaves a socket, a file or a timer behind.
 */
import {
  assert,
  assertEquals,
  assertInstanceOf,
  assertMatch,
  assertNotEquals,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { join } from "@std/path";
import { FakeTime } from "@std/testing/time";
import process from "node:process";
import { ifAllowed } from "./permissions.ts";
import { formatJsonLog, type LogEntry } from "../log.ts";
import { ManualClock } from "../manual_clock.ts";
import { collectGarbage } from "../memory.ts";
import { isWindows } from "../platform_rules.ts";
import { deadline, sleep } from "../time.ts";
import { makeCertificates } from "./certificates.ts";
import {
  canMountSmallDisk,
  exposedPaths,
  fillDisk,
  onSmallDisk,
  temporaryFolder,
  TINY_DISK_MIB,
} from "./folders.ts";
import { startRelay } from "./relay.ts";
import type { CaseName, CommonOptions, CommonServer, ServerSubject } from "./server_subject.ts";
import { until } from "./until.ts";

export type {
  CommonOptions,
  CommonServer,
  ServerSubject,
  SubjectClient,
} from "./server_subject.ts";

interface Case {
  title: string;
  /** The member of the subject without which the case cannot run. */
  needs?: keyof ServerSubject;
  /** The member of the subject without which the case does not apply. */
  onlyWith?: keyof ServerSubject;
  /** Why this machine cannot run the case, if so. */
  obstacle?(): string | false;
  run(subject: Required<ServerSubject>, testName: string): Promise<void>;
}

const LOCAL = { port: 0, hostname: "127.0.0.1" };
const MIB = 2 ** 20;

const SECRET = "hunter2";

function failNow(): never {
  throw new Error(`connect ECONNREFUSED postgres://app:${SECRET}@db`);
}

function failLater(): Promise<never> {
  return Promise.resolve().then(failNow);
}

/** Installs the fake timers that the runtime's users have. */
async function fakeTimers(now: Date): Promise<Disposable> {
  if ("Deno" in globalThis) return new FakeTime(now);
  const { timers } = (await import("node:test")).mock;
  timers.enable({ apis: ["setTimeout", "setInterval", "Date"], now });
  return { [Symbol.dispose]: () => timers.reset() };
}

async function roundTrip(subject: ServerSubject, url: string, ca?: string): Promise<void> {
  await using client = await subject.connect(url, ca);
  await client.put("greeting", "hello");
  assertEquals(await client.get("greeting"), "hello");
}

/** Returns the error with which a start fails; a server that starts after all is closed. */
function refusal(start: () => AsyncDisposable | Promise<AsyncDisposable>): Promise<Error> {
  return assertRejects(async () => await (await start())[Symbol.asyncDispose](), Error);
}

function assertPortIsFree(port: number): void {
  Deno.listen({ ...LOCAL, port }).close();
}

/** Sends what a browser sends for a page of another site, and waits for the server's reaction. */
async function postFromPage(
  port: number,
  host: string,
  forgery: Required<ServerSubject>["forgery"],
): Promise<void> {
  const encoder = new TextEncoder();
  const body = typeof forgery.body === "string" ? encoder.encode(forgery.body) : forgery.body;
  // Only a page that has rebound its own name to this address may choose the content type.
  const isRebound = host.startsWith("page.example");
  const head = `POST ${forgery.path} HTTP/1.1\r\nHost: ${host}\r\n` +
    `Origin: http://page.example:${port}\r\nContent-Length: ${body.length}\r\n` +
    `Content-Type: ${isRebound && forgery.contentType || "text/plain"}\r\n\r\n`;
  using connection = await Deno.connect({ ...LOCAL, port });
  await connection.write(new Uint8Array([...encoder.encode(head), ...body]));
  await deadline(connection.read(new Uint8Array(4_096)).catch(() => null), 2_000, () => null);
}

/** Returns the status of a request whose `Host` and `Sec-Fetch-*` fields `fetch()` would not send. */
async function statusOf(port: number, line: string, fields: object): Promise<number> {
  const all = { host: `127.0.0.1:${port}`, "content-length": 0, ...fields };
  const head = Object.entries(all).map(([name, value]) => `${name}: ${value}\r\n`).join("");
  using connection = await Deno.connect({ ...LOCAL, port });
  await connection.write(new TextEncoder().encode(`${line} HTTP/1.1\r\n${head}\r\n`));
  const response = new Uint8Array(4_096);
  await connection.read(response);
  return Number(new TextDecoder().decode(response).split(" ")[1]);
}

function liveBytes(): number {
  collectGarbage();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

const CASES: Record<CaseName, Case> = {
  "members": {
    title: "takes `port: 0`, listens on loopback, and has `url` and `stats()`",
    async run(subject) {
      await using server = await subject.start({ port: 0 });
      assertEquals(server.hostname, "127.0.0.1");
      assertMatch(server.url, new RegExp(`^[a-z+]+://([^/]*@)?127\\.0\\.0\\.1:${server.port}\\b`));
      const before = Deno.inspect(server.stats(), { depth: 9 });
      await using client = await subject.connect(server.url);
      await client.put("greeting", "hello");
      assertEquals(await client.get("greeting"), "hello");
      assertNotEquals(Deno.inspect(server.stats(), { depth: 9 }), before);
    },
  },
  "signal": {
    title: "stops when its `signal` aborts, also before the start",
    async run(subject) {
      const controller = new AbortController();
      const server = await subject.start({ ...LOCAL, signal: controller.signal });
      await roundTrip(subject, server.url);
      controller.abort();
      await server.finished;
      assertPortIsFree(server.port);
      // It may refuse to start, or stop at once.
      const options = { ...LOCAL, port: server.port, signal: controller.signal };
      await (async () => (await subject.start(options)).finished)().catch(() => {});
      assertPortIsFree(server.port);
    },
  },
  "tls": {
    title: "takes `tls` as people save it, and refuses a key of another certificate",
    async run(subject) {
      const { ca, cert, key } = await makeCertificates();
      const saved = (pem: string) => `\ufeff${pem.replaceAll("\n", "\r\n")}\r\n\r\n`;
      await using server = await subject.start({
        ...LOCAL,
        tls: { cert: saved(cert), key: saved(cert + key) },
      });
      await roundTrip(subject, server.url, ca);
      await refusal(() => subject.start({ ...LOCAL, tls: { cert: ca, key } }));
    },
  },
  "limits": {
    title: "enforces its `limits`, and goes on serving",
    needs: "smallLimits",
    async run(subject) {
      await using server = await subject.start({ ...LOCAL, limits: subject.smallLimits });
      await using client = await subject.connect(server.url);
      await client.put("small", "x".repeat(1_000));
      await assertRejects(() => client.put("large", "x".repeat(1_000_000)));
      await using next = await subject.connect(server.url);
      assertEquals([(await next.get("small"))?.length, await next.get("large")], [
        1_000,
        undefined,
      ]);
    },
  },
  "log": {
    title: "gives `log` entries of the common form",
    async run(subject) {
      const entries: LogEntry[] = [];
      await using server = await subject.start({ ...LOCAL, log: (entry) => entries.push(entry) });
      await roundTrip(subject, server.url);
      await subject.provokeLog?.(server);
      await until("an entry", () => entries.length > 0);
      for (const entry of entries) {
        assertInstanceOf(entry.time, Date);
        assertEquals([typeof entry.level, typeof entry.message], ["string", "string"]);
        assertEquals(JSON.parse(formatJsonLog(entry)).message, entry.message);
      }
    },
  },
  "taken port": {
    title: "reports a taken port as a `ListenError`",
    async run(subject) {
      using taken = Deno.listen(LOCAL);
      const error = await refusal(() => subject.start({ ...LOCAL, port: taken.addr.port }));
      const reason = (error.name === "ListenError" ? error : error.cause) as Error & {
        code: string;
      };
      assertEquals([reason?.name, reason?.code], ["ListenError", "in_use"]);
      assertMatch(error.message, new RegExp(`\\b${taken.addr.port}\\b`));
    },
  },
  "stale socket": {
    title: "takes over a stale Unix socket, but neither a live one nor a file",
    needs: "startOnSocket",
    obstacle: () => isWindows() && "needs Unix sockets",
    async run(subject) {
      using folder = temporaryFolder();
      const [first, path, file] = ["a", "b", "c"].map((name) => join(folder.path, name)) as [
        string,
        string,
        string,
      ];
      {
        using _crashed = Deno.listen({ transport: "unix", path: first });
        Deno.renameSync(first, path);
      }
      await using _server = await subject.startOnSocket(path);
      await refusal(() => subject.startOnSocket(path));
      (await Deno.connect({ transport: "unix", path })).close();
      Deno.writeTextFileSync(file, "notes");
      await refusal(() => subject.startOnSocket(file));
      assertEquals(Deno.readTextFileSync(file), "notes");
    },
  },
  "options": {
    title: "refuses an option that is misspelt or of the wrong type",
    async run(subject) {
      const wrong: [options: object, message: RegExp][] = [
        [{ hostnme: "127.0.0.1" }, /Did you mean "hostname"/],
        [{ port: "http" }, /port/i],
        [{ port: 70_000 }, /port/i],
        [{ signal: new AbortController() }, /signal/],
        [{ log: "debug" }, /log/],
        [{ clock: Date }, /clock/],
        [{ limits: { noSuchLimit: 1 } }, /noSuchLimit/],
        [{ tls: { certificate: "", key: "" } }, /cert/],
        ...Object.keys(subject.smallLimits ?? {}).map((name): [object, RegExp] => [
          { limits: { [name]: "plenty" } },
          new RegExp(name),
        ]),
      ];
      for (const [options, message] of wrong) {
        const error = await refusal(() => subject.start({ ...LOCAL, ...options } as CommonOptions));
        assertMatch(error.message, message);
      }
    },
  },
  "web page": {
    title: "does nothing for a web page of another site",
    needs: "forgery",
    async run(subject) {
      await using server = await subject.start(LOCAL);
      for (const host of ["127.0.0.1", "page.example"]) {
        await postFromPage(server.port, `${host}:${server.port}`, subject.forgery);
      }
      await using client = await subject.connect(server.url);
      assertEquals(await client.get("forged"), undefined);
    },
  },
  "names": {
    title: "answers to the names of this machine, and to no stranger's",
    onlyWith: "readablePath",
    async run(subject) {
      await using open = await subject.start(LOCAL);
      const get = `GET ${subject.readablePath}`;
      for (const host of ["localhost", "app.localhost:80", "[::1]", "host.docker.internal:80"]) {
        assertEquals(await statusOf(open.port, get, { host }), 200, host);
      }
      for (const host of ["page.example", "localhost.page.example", "127.0.0.1.page.example"]) {
        assertEquals(await statusOf(open.port, get, { host }), 421, host);
      }
      if (subject.login === undefined) return;
      await using guarded = await subject.start({ ...LOCAL, password: SECRET });
      const status = await statusOf(guarded.port, get, { host: "page.example" });
      assert(status === 401 || status === 421, `A stranger's name gets ${status}`);
      const fields = { host: "host.docker.internal", authorization: `Bearer ${SECRET}` };
      assertEquals(await statusOf(guarded.port, get, fields), 200);
    },
  },
  "sites": {
    title: "refuses other sites all but a link, even with a password that the browser remembers",
    onlyWith: "readablePath",
    async run(subject) {
      const other = { "sec-fetch-site": "cross-site", "sec-fetch-mode": "navigate" };
      const cases: [method: string, fields: object, status: number][] = [
        ["GET", { "sec-fetch-site": "none", "sec-fetch-dest": "document" }, 200],
        ["GET", { ...other, "sec-fetch-dest": "document" }, subject.refusesLinks ? 403 : 200],
        ["GET", { ...other, "sec-fetch-dest": "iframe" }, 403],
        ["GET", { "sec-fetch-site": "same-site", "sec-fetch-dest": "script" }, 403],
        ["POST", { ...other, "sec-fetch-dest": "document" }, 403],
        ["POST", { origin: "http://page.example" }, 403],
        ["POST", { origin: "null" }, 403],
      ];
      for (const password of subject.login === undefined ? [undefined] : [undefined, SECRET]) {
        await using server = await subject.start({ ...LOCAL, ...password && { password } });
        const login = password && { authorization: `Bearer ${password}` };
        for (const [method, fields, expected] of cases) {
          const line = `${method} ${subject.readablePath}`;
          const status = await statusOf(server.port, line, { ...fields, ...login });
          assertEquals(status, expected, JSON.stringify([method, fields, password]));
        }
      }
    },
  },
  "password": {
    title: "takes `password`, and serves only the clients that present it",
    needs: "login",
    async run(subject) {
      await using server = await subject.start({ ...LOCAL, password: SECRET });
      for (const password of [undefined, "hunter", `${SECRET}3`]) {
        for (const action of ["put", "get"] as const) {
          await assertRejects(async () => {
            await using stranger = await subject.login(server.url, password);
            await stranger[action]("forged", "yes");
          });
        }
      }
      await using client = await subject.login(server.url, SECRET);
      await client.put("greeting", "hello");
      assertEquals([await client.get("greeting"), await client.get("forged")], [
        "hello",
        undefined,
      ]);
      // An unset variable must not open the server.
      for (const password of subject.hasRandomPassword ? [""] : ["", undefined]) {
        const error = await refusal(() => subject.start({ ...LOCAL, password } as CommonOptions));
        assertMatch(error.message, /password/);
      }
    },
  },
  "data folder": {
    title: "takes `dataDir`, and finds its data there after a restart",
    needs: "login",
    async run(subject) {
      if (subject.startOnFolder === undefined) return;
      using folder = temporaryFolder();
      const options = { ...LOCAL, dataDir: join(folder.path, "data") };
      {
        await using first = await subject.start(options);
        await roundTrip(subject, first.url);
      }
      await using next = await subject.start(options);
      await using client = await subject.connect(next.url);
      assertEquals(await client.get("greeting"), "hello");
    },
  },
  "fake timers": {
    title: "runs on real time under fake timers",
    needs: "waitOnServer",
    async run(subject) {
      using _time = await fakeTimers(new Date("2020-01-01"));
      const real = globalThis.queueMicrotask;
      using _restored = { [Symbol.dispose]: () => void (globalThis.queueMicrotask = real) };
      // Jest holds back microtasks too.
      globalThis.queueMicrotask = () => {};
      const entries: LogEntry[] = [];
      await using server = await subject.start({ ...LOCAL, log: (entry) => entries.push(entry) });
      // The `fetch()` and `Request` of Node.js themselves wait for that function.
      if (!("Deno" in globalThis) && server.url.startsWith("http")) {
        globalThis.queueMicrotask = real;
      }
      await roundTrip(subject, server.url);
      await subject.waitOnServer(server);
      assertEquals(entries.filter(({ time }) => time.getFullYear() === 2020), []);
    },
  },
  "clock": {
    title: "follows its `clock`",
    needs: "startMinute",
    async run(subject) {
      const clock = new ManualClock();
      await using server = await subject.start({ ...LOCAL, clock });
      const hasEnded = await subject.startMinute(server);
      await clock.advance(50_000);
      assertEquals(await hasEnded(), false);
      await clock.advance(10_000);
      await until("the end of the minute", async () => {
        await clock.advance(500);
        return await hasEnded() || clock.monotonic() > 180_000;
      });
      assertEquals(await hasEnded(), true);
    },
  },
  "slow reader": {
    title: "spends bounded memory on a client that never reads, serves others, and closes",
    needs: "flood",
    async run(subject) {
      await using server = await subject.start(LOCAL);
      await using relay = await startRelay(server.port);
      const before = liveBytes();
      const url = server.url.replace(`:${server.port}`, `:${relay.port}`);
      await using _flood = await subject.flood(url, relay.stall);
      using _cut = { [Symbol.dispose]: relay.cut };
      let grownBytes = 0;
      for (let last = -Infinity; grownBytes - last > MIB;) {
        await sleep(200);
        await roundTrip(subject, server.url);
        [last, grownBytes] = [grownBytes, liveBytes() - before];
        assert(grownBytes < 128 * MIB, `The server holds ${Math.round(grownBytes / MIB)} MiB`);
      }
      await server.close();
    },
  },
  "two owners": {
    title: "refuses a folder that another server has, and leaves that one whole",
    needs: "startOnFolder",
    async run(subject) {
      using folder = temporaryFolder();
      {
        await using first = await subject.startOnFolder(folder.path);
        const error = await refusal(() => subject.startOnFolder(folder.path));
        assertMatch(error.message, /lock|in use|held|another/i);
        await roundTrip(subject, first.url);
      }
      await using next = await subject.startOnFolder(folder.path);
      await using client = await subject.connect(next.url);
      assertEquals(await client.get("greeting"), "hello");
    },
  },
  "private files": {
    title: "keeps its data from other users of the machine",
    needs: "startOnFolder",
    obstacle: () => isWindows() && "needs POSIX modes",
    async run(subject) {
      using folder = temporaryFolder();
      const data = join(folder.path, "data");
      {
        await using server = await subject.startOnFolder(data);
        await roundTrip(subject, server.url);
        assertEquals(exposedPaths(data), []);
      }
      assertEquals(exposedPaths(data), []);
    },
  },
  "full disk": {
    title: "refuses writes on a full disk, and loses none that it acknowledged (e2e)",
    needs: "startOnFolder",
    obstacle: () => !canMountSmallDisk() && "needs mount namespaces",
    run: (subject, testName) =>
      onSmallDisk(testName, async (disk) => {
        const valueOf = (index: number) =>
          crypto.getRandomValues(new Uint8Array(50_000)).join(index + ",").slice(0, 200_000);
        const acknowledged: string[] = [];
        {
          await using server = await subject.startOnFolder(join(disk, "data"));
          await using client = await subject.connect(server.url);
          await client.put("greeting", "hello");
          using _ballast = fillDisk(disk);
          await assertRejects(async () => {
            for (let index = 0; index < 2_000; index++) {
              const value = valueOf(index);
              await client.put(`key${index}`, value);
              acknowledged.push(value);
            }
          });
          await using reader = await subject.connect(server.url);
          assertEquals(await reader.get("greeting"), "hello");
        }
        await using server = await subject.startOnFolder(join(disk, "data"));
        await using client = await subject.connect(server.url);
        assertEquals(await client.get("greeting"), "hello");
        for (const [index, value] of acknowledged.entries()) {
          assert(await client.get(`key${index}`) === value, `key${index} was lost`);
        }
        await client.put("after", "yes");
      }, subject.smallDiskMib ?? TINY_DISK_MIB),
  },
  "digits": {
    title: "keeps the digits of numbers",
    needs: "echoJson",
    async run(subject) {
      await using server = await subject.start(LOCAL);
      const members = { id: "1234567890123456789", low: "-9007199254740993", price: "10.0" };
      const json = `{${Object.entries(members).map(([name, text]) => `"${name}":${text}`).join()}}`;
      const echoes = await subject.echoJson(server, json);
      assert(echoes.length > 0);
      for (const echo of echoes) {
        for (const text of Object.values(members)) assertStringIncludes(echo, text);
      }
    },
  },
  "failing log": {
    title: "goes on when its `log` throws or rejects",
    async run(subject) {
      for (const log of [failNow, failLater]) {
        await using server = await subject.start({ ...LOCAL, log });
        await roundTrip(subject, server.url);
        await subject.provokeLog?.(server);
        await roundTrip(subject, server.url);
      }
    },
  },
  "failing callbacks": {
    title: "outlives a callback that throws or rejects, and keeps its message from the client",
    needs: "withFailingCallbacks",
    async run(subject) {
      for (const fail of [failNow, failLater]) {
        let calls = 0;
        const told = await subject.withFailingCallbacks(() => {
          calls++;
          return fail();
        });
        assert(calls > 0, "No callback was reached");
        assertEquals(told.filter((text) => text.includes(SECRET)), []);
        // An unhandled rejection fails the test at the next turn of the event loop.
        await sleep(1);
      }
    },
  },
  "close": {
    title: "leaves nothing running after `close()`, with clients still connected",
    async run(subject) {
      const server = await subject.start(LOCAL);
      await using client = await subject.connect(server.url);
      await client.put("greeting", "hello");
      using silent = await Deno.connect({ ...LOCAL, port: server.port });
      await client.get("greeting");
      await Promise.all([server.close(), server.close(), server.finished]);
      while (await silent.read(new Uint8Array(1_024)).catch(() => null) !== null);
      assertPortIsFree(server.port);
      await server[Symbol.asyncDispose]();
    },
  },
};

/** Registers a test for each case that applies. One that cannot run here is skipped, with the reason. */
export function serverContract<Server extends CommonServer>(subject: ServerSubject<Server>): void {
  for (const [name, { title, needs, onlyWith, obstacle, run }] of Object.entries(CASES)) {
    if (onlyWith !== undefined && subject[onlyWith] === undefined) continue;
    if (subject.notApplicable?.[name as CaseName] !== undefined) continue;

    const reason = obstacle?.() || undefined;
    const testName = `${subject.name} ${title}${reason === undefined ? "" : ` (${reason})`}`;
    ifAllowed.test(testName, { ignore: reason !== undefined }, async () => {
      assert(needs === undefined || subject[needs] !== undefined, `The subject lacks "${needs}"`);
      await run(subject as unknown as Required<ServerSubject>, testName);
    });
  }
}

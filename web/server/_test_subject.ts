/** The part of the servers' contract that is the same for `serve()`, its workers and `serveTls()`. */
import { assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import { writeAll } from "../../_internal/net/byte_stream.ts";
import { dial } from "../../_internal/net/dial.ts";
import type { CommonServer, ServerSubject } from "../../_internal/testing/server_contract.ts";
import { HttpClient } from "../http_client/mod.ts";

type Fail = () => Promise<never>;

const NO_FOLDER = "it has no data folder";

/** Describes a server that runs `testdata/store_app.ts`; `defaultCa` is for one that always has TLS. */
export function httpSubject(defaultCa?: string): Omit<ServerSubject, "name" | "start"> {
  const connect = (url: string, ca = defaultCa) => {
    const client = new HttpClient(ca === undefined ? {} : { tls: { caCerts: [ca] } });
    return {
      async put(key: string, body: string) {
        using response = await client.request(`${url}/${key}`, { method: "PUT", body });
        assertEquals(response.status, 204);
      },
      async get(key: string) {
        using response = await client.request(`${url}/${key}`);
        return response.status === 200 ? await response.text() : undefined;
      },
      [Symbol.asyncDispose]: () => client.close(),
    };
  };
  const get = (key: string) => async ({ url }: CommonServer) => {
    await using client = connect(url);
    await client.get(key);
  };
  const open = (url: string) => {
    const { hostname, port } = new URL(url);
    const tls = defaultCa === undefined ? undefined : { caCerts: [defaultCa] };
    return dial({ hostname, port: Number(port) }, { tls });
  };
  const request = (key: string) => `GET /${key} HTTP/1.1\r\nHost: a\r\n\r\n`;
  const encoder = new TextEncoder();
  return {
    connect,
    smallLimits: { bodyBytes: 100_000 },
    provokeLog: get("throw"),
    async waitOnServer({ url }) {
      // The server ends a connection whose head is unfinished after `limits.headTimeoutMs`.
      const connection = await open(url);
      await writeAll(connection, encoder.encode("GET / HT"));
      while (await connection.read(new Uint8Array(1_024)).catch(() => null) !== null);
      connection.close();
    },
    async startMinute({ url }) {
      // The `idleTimeoutMs` that `impatient()` sets.
      const connection = await open(url);
      await writeAll(connection, encoder.encode(request("none")));
      await connection.read(new Uint8Array(1_024));
      let hasEnded = false;
      void (async () => {
        while (await connection.read(new Uint8Array(1_024)).catch(() => null) !== null);
        connection.close();
        hasEnded = true;
      })();
      return () => hasEnded;
    },
    async flood(url, stall) {
      const connection = await open(url);
      stall();
      await writeAll(connection, encoder.encode(request("mebibyte").repeat(512)));
      return { [Symbol.asyncDispose]: () => Promise.resolve(connection.close()) };
    },
    notApplicable: {
      "web page": "the handler decides, with `csrf()`",
      "password": "the handler decides, with `basicAuth()` or `bearerAuth()`",
      "data folder": NO_FOLDER,
      "digits": "it passes bodies on as bytes: the handler parses them",
      "two owners": NO_FOLDER,
      "private files": NO_FOLDER,
      "full disk": NO_FOLDER,
    },
  };
}

/** Starts a server whose handler, `onError` and `onListen` fail, and returns its response. */
export async function askFailingServer(
  start: (
    options: { port: number; onError: Fail; onListen: Fail },
  ) => CommonServer | Promise<CommonServer>,
  fail: Fail,
  ca?: string,
): Promise<string[]> {
  using _quiet = stub(console, "error", () => {});
  await using server = await start({ port: 0, onError: fail, onListen: fail });
  await using client = new HttpClient(ca === undefined ? {} : { tls: { caCerts: [ca] } });
  using response = await client.request(`${server.url}/throw`);
  assertEquals(response.status, 500);
  return [await response.text()];
}

/** Sets the timeouts that the cases wait for, unless a case has limits of its own. */
export function impatient<Options extends { clock?: unknown }>(options: Options): Options {
  const limits = options.clock === undefined ? { headTimeoutMs: 1_000 } : { idleTimeoutMs: 60_000 };
  return { shutdownTimeoutMs: 100, limits, ...options };
}

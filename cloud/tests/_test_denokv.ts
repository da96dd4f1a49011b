import { ConnectClient, fieldsAt } from "../../_internal/testing/kv_connect.ts";
import { systemClock } from "../../_internal/time.ts";
import { HOSTNAME, outcomeOf, type Reply, request } from "./_test_clients.ts";
import { forkCase, HOUR_MS, jumpCase, PASSWORD } from "./_test_shared_cases.ts";
import type { Server, ServerTable } from "./_test_table.ts";

const MAX_VALUE_BYTES = 65_536;

function connect(server: Server): ConnectClient {
  return new ConnectClient(`http://${HOSTNAME}:${server.port()}`, undefined, PASSWORD);
}

/** Asks for the database's metadata, as `Deno.openKv()` does first. */
function open(server: Server, token: string): Promise<Reply> {
  const headers = { authorization: `Bearer ${token}` };
  return request(server.port(), "POST /", { headers, body: { supportedVersions: [1, 2, 3] } });
}

async function put(server: Server, ...entry: Parameters<ConnectClient["put"]>): Promise<void> {
  await using client = connect(server);
  await client.put(...entry);
}

/** Returns the values of the keys that start with a prefix. */
async function list(server: Server, prefix: string): Promise<string[]> {
  await using client = connect(server);
  const response = await client.call("snapshot_read", { 1: { 1: prefix, 2: `${prefix}~`, 3: 10 } });
  return fieldsAt(response, 1, 1, 2).map((value) => new TextDecoder().decode(value));
}

function tryValue(server: Server, bytes: number): Promise<string> {
  return outcomeOf(
    put(server, "size", "v".repeat(bytes)),
    ({ message }) => /^4\d\d /.test(message) ? "refused" : message,
  );
}

export const DENOKV: ServerTable = {
  server: "denokv",
  setups: {
    denokv: {
      commands: { service: "denokv", settings: { password: PASSWORD } },
      helper: { start: "startDenoKv", options: { password: PASSWORD } },
    },
  },
  cases: {
    settings: [{
      name: "refuses a value of more than 64 KiB",
      ask: async (server) => [
        await tryValue(server, MAX_VALUE_BYTES),
        await tryValue(server, MAX_VALUE_BYTES + 1),
      ],
      is: ["accepted", "refused"],
    }],

    logins: [{
      name: "checks the token",
      ask: async (server) => ({
        right: (await open(server, PASSWORD)).status,
        wrong: (await open(server, "wrong")).status,
      }),
      is: { right: 200, wrong: 401 },
    }],

    addresses: [{
      name: "sends its clients to the port that they have used",
      async ask(server) {
        const base = `http://${HOSTNAME}:${server.port()}`;
        const { endpoints } = (await open(server, PASSWORD)).json();
        return endpoints.map(({ url }: { url: string }) => new URL(url, base).origin === base);
      },
      is: [true],
    }],

    tls: { lacks: "It has no setting for a certificate." },

    log: { lacks: "It has no image whose lines clients wait for, and logs only its own failures." },

    clock: [jumpCase({
      name: "ends an entry of an hour by a jump",
      async ask(server) {
        await put(server, "brief/1", "an hour", systemClock.now() + HOUR_MS);
        await put(server, "brief/2", "a day", systemClock.now() + 24 * HOUR_MS);
        await using _jump = await server.advanceTime(2 * HOUR_MS);
        return await list(server, "brief/");
      },
      is: ["a day"],
    })],

    forks: [forkCase({
      add: (server, word) => put(server, `words/${word}`, word),
      list: (server) => list(server, "words/"),
      setting: { ask: async (server) => (await open(server, "wrong")).status, is: 401 },
    })],
  },
};

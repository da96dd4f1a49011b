import { assert } from "@std/assert";
import { join } from "@std/path";
import { serverContract } from "../../_internal/testing/server_contract.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { storeContract } from "../../_internal/testing/store_contract.ts";
import { main } from "../../kv/cli.ts";
import { SmtpClient } from "./_test_client.ts";
import { MailServer, type MailServerOptions } from "./mod.ts";

/** The contract knows a server by one URL. */
const inboxUrls = new Map<string, string>();

async function start(options: MailServerOptions): Promise<MailServer> {
  const server = await MailServer.start(options);
  inboxUrls.set(server.url, server.inboxUrl);
  return server;
}

/** A value is the text of a message, and its key the recipient. */
async function connect(url: string, ca?: string, password?: string) {
  const client = await SmtpClient.connect(url, ca);
  if (password !== undefined) await client.say(`AUTH PLAIN ${btoa(`\0ada\0${password}`)}`);

  const request = async (path: string): Promise<Response> => {
    const headers = { authorization: `Bearer ${password}` };
    const response = await fetch(inboxUrls.get(url) + path, { headers });
    if (!response.ok) throw new Error(await response.text());
    return response;
  };
  return {
    request,
    put: (key: string, value: string) => client.send(`\n${value}`, [`${key}@b.test`]),
    async get(key: string): Promise<string | undefined> {
      const messages = await (await request(`/inbox/v1/messages?to=${key}@b.test`)).json();
      return messages.at(-1)?.text.slice(0, -1);
    },
    [Symbol.asyncDispose]: () => client[Symbol.asyncDispose](),
  };
}

serverContract<MailServer>({
  name: "MailServer",
  // The case with a clock waits for a minute.
  start: (options) =>
    start(options.clock ? { limits: { idleTimeoutMs: 59_000 }, ...options } : options),
  connect,
  login: (url, password) => connect(url, undefined, password),
  smallLimits: { maxMessageBytes: 10_000 },
  forgery: {
    path: "/",
    body: "HELO page\r\nMAIL FROM:<>\r\nRCPT TO:<forged>\r\nDATA\r\n\r\nyes\r\n.\r\n",
  },
  startOnFolder: (dataDir) => start({ port: 0, dataDir }),
  async waitOnServer() {
    await using server = await start({ port: 0, limits: { idleTimeoutMs: 50 } });
    await using client = await SmtpClient.dial(server.url);
    while (await client.read() !== "closed");
  },
  async startMinute({ url }) {
    const client = await SmtpClient.connect(url);
    void client.read().then(() => client[Symbol.asyncDispose]());
    return () => client.socket.destroyed;
  },
  async flood(url, stall) {
    const client = await SmtpClient.connect(url);
    stall();
    client.socket.write("EHLO a\r\n".repeat(5_000_000));
    return client;
  },
  notApplicable: {
    "stale socket": "it has no Unix socket",
    "digits": "it parses no JSON of its clients' data",
    "failing callbacks": "it has no callbacks",
  },
});

/** Runs `groundwork kv COMMAND --data FOLDER`, and tells whether it succeeded. */
async function command(folder: string, word: string): Promise<boolean> {
  const streams = { output() {}, error() {}, progress() {}, input: ReadableStream.from([]) };
  return await main([word, "--data", folder], streams) === 0;
}

storeContract({
  name: "MailServer",
  fixtures: { folder: new URL("./testdata/folders/server/", import.meta.url), format: 2 },
  notApplicable: IS_SOAK ? {} : { "bounded reads": "it needs GROUNDWORK_SOAK" },
  smallValueLength: 30_000,
  advice: /kv repair --data /,
  repair: async (folder) => assert(await command(folder, "repair")),
  verify: (folder) => command(folder, "verify"),
  tear(folder) {
    const names = [...Deno.readDirSync(folder)].map(({ name }) => name);
    const path = join(folder, names.filter((name) => name.endsWith(".log")).sort().at(-1)!);
    Deno.writeFileSync(path, new Uint8Array(23).fill(1), { append: true });
    return { path, sizeBytes: 23 };
  },
  async open(dataDir, log) {
    const server = await start({
      port: 0,
      dataDir,
      log,
      limits: { maxStoredBytes: Infinity, maxMessages: Infinity },
    });
    const client = await connect(server.url);
    let sending: Promise<unknown> = Promise.resolve();
    return {
      put: client.put,
      // A connection takes one message at a time.
      putQuickly: (key, value) => sending = sending.then(() => client.put(key, value)),
      get: client.get,
      isHealthy: () => client.request("/readyz").then((response) => response.json(), () => false),
      async readEverything() {
        for await (const chunk of (await client.request("/email")).body!) assert(chunk.length > 0);
      },
      async [Symbol.asyncDispose]() {
        await client[Symbol.asyncDispose]();
        await server.close();
      },
    };
  },
});
